/** A least-recently-used cache of successful loads. Concurrent loads of one key are shared. */
export class Cache<T> {
  readonly #entries = new Map<string, Promise<T>>()
  readonly #capacity: number

  constructor(capacity: number) {
    this.#capacity = capacity
  }

  get(key: string, load: () => Promise<T>): Promise<T> {
    const entry = this.#entries.get(key) ?? this.#start(key, load)
    // A Map iterates in insertion order, so the first key is the least recently used.
    this.#entries.delete(key)
    this.#entries.set(key, entry)
    const [oldest] = this.#entries.keys()
    if (this.#entries.size > this.#capacity && oldest !== undefined) this.#entries.delete(oldest)
    return entry
  }

  /** Returns an entry without loading it. */
  peek(key: string): Promise<T> | undefined {
    return this.#entries.get(key)
  }

  #start(key: string, load: () => Promise<T>): Promise<T> {
    const entry = load()
    entry.catch(() => this.#entries.get(key) === entry && this.#entries.delete(key))
    return entry
  }
}
