import type { HandlerTotals } from "../../definition/operations.js";
import { isRejection } from "../../definition/store.js";

/** The upper bounds of the duration histogram's buckets. Most calls fall into the first. */
export const boundsMs: readonly number[] = [0.05, 0.25, 1, 5, 25, 100, 500];

/** Counts the calls of one command or query. Recording allocates nothing. */
export class CallCounter {
  readonly #kind: HandlerTotals["kind"];
  readonly #name: string;
  readonly #buckets = new Float64Array(boundsMs.length + 1);
  #errors = 0;
  #rejections = 0;
  #durationMs = 0;

  constructor(kind: HandlerTotals["kind"], name: string) {
    this.#kind = kind;
    this.#name = name;
  }

  /** Records `calls` that together took `durationMs`, whether or not they failed. */
  record(durationMs: number, calls = 1): void {
    let index = 0;
    while (index < boundsMs.length && durationMs > calls * (boundsMs[index] as number)) index++;
    this.#buckets[index] = (this.#buckets[index] as number) + calls;
    this.#durationMs += durationMs;
  }

  recordFailure(error: unknown): void {
    if (isRejection(error)) this.#rejections++;
    else this.#errors++;
  }

  read(): HandlerTotals {
    const buckets = [...this.#buckets];
    return {
      kind: this.#kind,
      name: this.#name,
      calls: buckets.reduce((sum, count) => sum + count),
      errors: this.#errors,
      rejections: this.#rejections,
      durationMs: this.#durationMs,
      buckets,
    };
  }
}
