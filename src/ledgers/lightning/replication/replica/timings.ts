/** How long the newest writes took, in milliseconds. */
export class Timings {
  readonly #newest = new Float64Array(4096);
  #count = 0;

  add(milliseconds: number): void {
    this.#newest[this.#count % this.#newest.length] = milliseconds;
    this.#count += 1;
  }

  /** Undefined if there was no write. */
  get perWrite(): { readonly p50: number; readonly p99: number } | undefined {
    const sorted = this.#newest.slice(0, this.#count).sort();
    const getPercentile = (fraction: number) => sorted[Math.floor(sorted.length * fraction)] ?? 0;
    return sorted.length === 0 ? undefined : { p50: getPercentile(0.5), p99: getPercentile(0.99) };
  }
}
