import { createHmac, randomUUID } from "node:crypto";
import type { LiveBudget } from "@octopii/machine-common";
import type { EventStream } from "./event-stream.ts";

/** The memory of one caller. */
export interface CallerMemory {
  /** The store's node enforces it. */
  readonly budget: LiveBudget;
  /** The results that wait for a browser to read them. The node may have released them already. */
  unsentBytes: number;
}

interface Caller extends CallerMemory {
  /** By the ID of their connection. */
  readonly streams: Map<string, EventStream>;
  queries: number;
}

/** Counts the queries of each caller of one handler. */
export class Callers {
  readonly #callers = new Map<string | number, Caller>();
  readonly #key = randomUUID();
  readonly #maxQueries: number;
  readonly #maxBytes: number;

  constructor(maxQueries: number, maxBytes: number) {
    this.#maxQueries = maxQueries;
    this.#maxBytes = maxBytes;
  }

  /** Reserves up to `wanted` queries until `stream` ends, and returns how many. */
  admit(
    name: string | number,
    stream: EventStream,
    wanted: number,
    connectionId: string = randomUUID(),
  ): { readonly count: number; readonly memory: CallerMemory } {
    // The browser has closed its previous stream, but a proxy may report that late or never.
    this.#callers.get(name)?.streams.get(connectionId)?.end();
    const caller = this.#callers.get(name) ?? {
      budget: { caller: this.#toId(name), maxBytes: this.#maxBytes },
      streams: new Map(),
      queries: 0,
      unsentBytes: 0,
    };
    const count = Math.min(wanted, this.#maxQueries - caller.queries);
    this.#callers.set(name, caller);
    caller.streams.set(connectionId, stream);
    caller.queries += count;
    stream.onEnd(() => {
      caller.queries -= count;
      caller.streams.delete(connectionId);
      if (caller.streams.size === 0) this.#callers.delete(name);
    });
    return { count, memory: caller };
  }

  /** The node sees no names, and the callers of different handlers never share a budget. */
  #toId(name: string | number): string {
    return createHmac("sha256", this.#key).update(String(name)).digest("base64url");
  }
}
