/** Generates the SDK's ABIs before any test imports them. */
export async function setup(): Promise<void> {
  await import('../sdk/scripts/generate.mjs')
}
