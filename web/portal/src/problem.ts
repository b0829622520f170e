/** A failure in the user's terms. The message says what to do about it. */
export class Problem extends Error {
  readonly title: string

  constructor(title: string, remedy: string, options?: ErrorOptions) {
    super(remedy, options)
    this.title = title
  }
}

/** Ends an action that the wallet completes by itself, so that the page cannot follow it. */
export class Handover extends Problem {}
