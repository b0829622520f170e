// Browsers can deny storage or run out of it. The portal then works without remembering anything.

export function recall(key: string): string | undefined {
  try {
    return localStorage.getItem(`ande-portal:${key}`) ?? undefined
  } catch {
    return undefined
  }
}

export function remember(key: string, value: string): void {
  try {
    localStorage.setItem(`ande-portal:${key}`, value)
  } catch {
    // See the comment at the top.
  }
}
