/** A failure in the user's terms. The message says what to do about it. */
export class Problem extends Error {
  readonly title: string

  constructor(title: string, remedy: string, options?: ErrorOptions) {
    super(remedy, options)
    this.title = title
  }
}
