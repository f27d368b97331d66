import { createHash } from "node:crypto";
import { onAbort } from "@octopii/common";
import type { LiveOutcome, LiveQueryHandle, LiveQuerySource } from "@octopii/machine-common";
import { TRPCError } from "@trpc/server";
import { encodeValue, type Failure, type Line } from "../../protocol.ts";
import type { Call } from "../read-queries.ts";
import { toFailure } from "../to-failure.ts";
import type { CallerMemory } from "./callers.ts";
import type { EventStream } from "./event-stream.ts";

/** What the queries of one request share. */
export interface GroupContext {
  readonly stream: EventStream;
  readonly memory: CallerMemory;
  readonly onError: (error: unknown) => void;
}

interface Member extends LiveQueryHandle, Pick<Call, "index"> {
  /** The hash of the result that the browser has. */
  hash: string | undefined;
  readonly onEnd: () => void;
}

const ended: Failure = { code: "ENDED", message: "The subscription has ended.", isFinal: true };

/**
 * Sends the queries that a request has in one store, with one event for each revision. The store
 * runs a fixed list of queries, so a query whose procedure returns late restarts that list.
 */
export class QueryGroup {
  readonly #source: LiveQuerySource;
  readonly #context: GroupContext;
  readonly #members = new Set<Member>();
  #stop = new AbortController();
  /** A restart waits for `idle`, so that restarts cannot keep results from being sent. */
  #state: "stopped" | "busy" | "idle" = "stopped";
  #mustRestart = false;

  constructor(source: LiveQuerySource, context: GroupContext) {
    this.#source = source;
    this.#context = context;
    context.stream.onEnd(() => this.#stop.abort());
  }

  /** Resolves when the query has failed. */
  add({ index, hash }: Call, handle: LiveQueryHandle): Promise<void> {
    return new Promise((onEnd, reject) => {
      const member = { ...handle, index, hash, onEnd };
      const end = () => void this.#context.stream.send([this.#fail(member, ended)]);
      if (handle.signal?.aborted) return end();
      this.#context.stream.onEnd(onAbort(handle.signal, end));
      this.#members.add(member);
      this.#mustRestart = true;
      if (this.#state === "stopped") this.#run().catch(reject);
      else if (this.#state === "idle") this.#stop.abort();
    });
  }

  async #run(): Promise<void> {
    while (this.#mustRestart) {
      this.#state = "busy";
      // Collect the procedures that return in this turn.
      await new Promise((resolve) => setTimeout(resolve));
      this.#mustRestart = false;
      if (!this.#context.stream.hasEnded && this.#members.size > 0)
        await this.#follow([...this.#members]);
    }
    this.#state = "stopped";
  }

  async #follow(members: Member[]): Promise<void> {
    const { stream, memory, onError } = this.#context;
    this.#stop = new AbortController();
    try {
      for await (const outcomes of this.#source.followGroup(
        members,
        memory.budget,
        this.#stop.signal,
      )) {
        this.#state = "busy";
        const bytes = outcomes.reduce(
          (sum, one) => sum + ("encoded" in one ? one.encoded.length : 0),
          0,
        );
        const release = this.#reserve(bytes);
        await stream.send(this.#toLines(members, outcomes));
        release();
        if (this.#mustRestart) return;
        this.#state = "idle";
      }
    } catch (error) {
      if (this.#stop.signal.aborted) return;
      const failure = toFailure(error, onError);
      await stream.send([...this.#members].map((member) => this.#fail(member, failure)));
    }
  }

  /** Encodes each result only when the browser has read the one before it. */
  *#toLines(members: Member[], outcomes: readonly LiveOutcome[]): Generator<Line> {
    for (const outcome of outcomes) {
      const member = members[outcome.index] as Member;
      if (!this.#members.has(member)) continue;
      let release: (() => void) | undefined;
      try {
        if ("error" in outcome) throw outcome.error;
        const { index, hash: known } = member;
        const hash = createHash("sha256").update(outcome.encoded).digest("base64url").slice(0, 22);
        member.hash = hash;
        const result = hash === known ? "" : encodeValue(outcome.decode());
        release = this.#reserve(result.length);
        yield hash === known ? { index } : { index, hash, result };
      } catch (error) {
        yield this.#fail(member, toFailure(error, this.#context.onError, "final"));
      } finally {
        release?.();
      }
    }
  }

  /** Counts unsent bytes until the returned function is called. */
  #reserve(bytes: number): () => void {
    const { memory } = this.#context;
    const { maxBytes } = memory.budget;
    // A result is held both as CBOR and as text, which is longer.
    if (memory.unsentBytes + bytes > 3 * maxBytes) {
      const message = `The unsent results of this caller would exceed three times maxBytes (${maxBytes}). Close other pages, or read fewer rows.`;
      throw new TRPCError({ code: "TOO_MANY_REQUESTS", message });
    }
    memory.unsentBytes += bytes;
    return () => {
      memory.unsentBytes -= bytes;
    };
  }

  #fail(member: Member, failure: Failure): Line {
    this.#members.delete(member);
    member.onEnd();
    return { index: member.index, failure };
  }
}
