import { FrameBuilder } from "./frame-builder.ts";

/** Resolves a promise. */
export type Settle = (value: unknown) => void;

let resolveNew: Settle;
/** Shared by all promises, so that an append allocates no closure. */
const executor = (resolve: Settle): void => {
  resolveNew = resolve;
};

/** The records of one group commit, and the calls that wait for it. */
export class Group {
  readonly frame: FrameBuilder = new FrameBuilder();
  /** Whether any call in it requires an fsync. */
  durable = false;
  /** Whether it forces a new segment, even if it has no records. */
  beginsSegment = false;
  /** The size accounted for its records. */
  queuedBytes = 0;
  /** The part of `queuedBytes` that the log itself wrote. */
  internalBytes = 0;
  #resolves: Settle[] = [];
  #values: unknown[] = [];

  /** How many calls wait for it. */
  get waiting(): number {
    return this.#resolves.length;
  }

  /**
   * Returns a promise that resolves with `value` once the group is written, and synced if
   * `durable`.
   * @param settle - resolves a promise that the caller already has, instead of the returned one.
   */
  wait<T>(value: T, settle?: Settle): Promise<T> {
    const promise = new Promise<unknown>(executor);
    this.#resolves.push(settle ?? resolveNew);
    this.#values.push(value);
    return promise as Promise<T>;
  }

  /** Resolves the waiting calls in order. */
  resolve(): void {
    const resolves = this.#resolves;
    const values = this.#values;
    for (let at = 0; at < resolves.length; at++) resolves[at]?.(values[at]);
  }

  /** Rejects the waiting calls in order. */
  reject(error: Error): void {
    // Resolving with one rejected promise saves each call from keeping a reject function for this
    // rare case.
    const rejected = Promise.reject(error);
    rejected.catch(() => undefined);
    for (const resolve of this.#resolves) resolve(rejected);
  }

  /** Resets the group for reuse. */
  clear(): void {
    this.frame.clear();
    this.durable = false;
    this.beginsSegment = false;
    this.queuedBytes = 0;
    this.internalBytes = 0;
    this.#resolves = [];
    this.#values = [];
  }
}
