import { createHash } from "node:crypto";
import { checkArgument, isObject, rule } from "@octopii/common";
import type { AdapterBackend, LiveRow, PageInput, PageResult, RowKey } from "./types.js";

const aBackend = rule(
  "a node or a client of a store that includes adapters()",
  (backend) =>
    isObject(backend) &&
    isObject(backend.commands) &&
    typeof backend.commands.adapterSet === "function",
);

/** Throws a `TypeError` unless `backend` has the commands of `adapters()`. */
export function validateBackend(call: string, backend: AdapterBackend): void {
  checkArgument(call, "backend", backend, aBackend);
}

/** The libraries allow fractions, times in the past, and times that no clock will reach. */
const normalizeTtl = (ttlMs: number): number =>
  ttlMs > 1e14 ? Infinity : Math.max(0, Math.ceil(ttlMs));

/** The rows of one adapter with one prefix. */
export class Namespace {
  readonly #backend: AdapterBackend;
  readonly #name: string;

  constructor(backend: AdapterBackend, name: string) {
    this.#backend = backend;
    this.#name = name;
  }

  get(name: string): Promise<LiveRow | undefined> {
    return this.#backend.queries.adapterGet(this.#toKey(name));
  }

  set(name: string, value: unknown, ttlMs: number, mustExist = false): Promise<void> {
    const input = { key: this.#toKey(name), name, value, ttlMs: normalizeTtl(ttlMs), mustExist };
    return this.#backend.commands.adapterSet(input);
  }

  /** Changes only the expiry, to up to `graceMs` after `ttlMs`. Returns whether the row existed. */
  expire(name: string, ttlMs: number, graceMs = 0): Promise<boolean> {
    const input = { ttlMs: normalizeTtl(ttlMs), graceMs: normalizeTtl(graceMs) };
    return this.#backend.commands.adapterExpire({ key: this.#toKey(name), ...input });
  }

  delete(name: string): Promise<boolean> {
    return this.expire(name, 0);
  }

  increment(name: string, windowMs: number): Promise<LiveRow> {
    const key = this.#toKey(name);
    return this.#backend.commands.adapterIncrement({ key, ttlMs: normalizeTtl(windowMs) });
  }

  decrement(name: string): Promise<void> {
    return this.#backend.commands.adapterDecrement(this.#toKey(name));
  }

  async *list(): AsyncGenerator<LiveRow, void> {
    for await (const rows of this.#callPages(this.#backend.queries.adapterList)) yield* rows;
  }

  count(): Promise<number> {
    return sum(this.#callPages(this.#backend.queries.adapterCount));
  }

  async clear(): Promise<void> {
    await sum(this.#callPages(this.#backend.commands.adapterClear));
  }

  /** Makes one call for each page, because a handler may read only a limited number of rows. */
  async *#callPages<Result>(
    call: (input: PageInput) => Promise<PageResult<Result>>,
  ): AsyncGenerator<Result, void> {
    let cursor: RowKey | undefined;
    do {
      const page: PageResult<Result> = await call({ namespace: this.#name, cursor });
      yield page.result;
      cursor = page.cursor;
    } while (cursor !== undefined);
  }

  /** Hashes the name, because a table's key is limited to 1,900 bytes and a library's is not. */
  #toKey(name: string): RowKey {
    // A rate limiter's key generator may return a number, such as a user's id.
    return [this.#name, createHash("sha256").update(String(name), "utf16le").digest("base64url")];
  }
}

async function sum(counts: AsyncIterable<number>): Promise<number> {
  let total = 0;
  for await (const count of counts) total += count;
  return total;
}
