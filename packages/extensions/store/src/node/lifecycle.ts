import { onAbort, settlesWithin } from "@octopii/common";
import { CoreError, isCoreError } from "@octopii/core";
import { type Engine, noRows } from "../data/engine/engine.ts";
import type { JobService } from "../features/jobs/job-client.ts";
import type { Caller } from "../remote/client/caller.ts";
import type { StoreParts } from "../schema/store-parts.ts";
import type { Leadership } from "./leadership.ts";

/** Equals the default of core's option `closeTimeoutMs`. */
export const defaultCloseTimeoutMs = 8_000;

interface Parts extends StoreParts {
  readonly caller: Caller;
  readonly jobs: JobService;
  readonly leadership: Leadership;
  readonly schema: { close(): void };
  readonly feed: { close(): void };
  readonly engine: Engine;
  /** Called last, even if closing has failed. */
  readonly onClosed: () => void;
}

/** The last node of each engine in memory. An engine on disk detects a second node itself. */
const engineOwners = new WeakMap<Engine, Lifecycle>();

/** Starts a store node, and closes its components in an order that lets pending calls finish. */
export class Lifecycle {
  readonly #parts: Parts;
  readonly #timeoutMs: number;
  /** Resolves when the engine no longer has the rows of an earlier node. */
  #emptied: Promise<void> | undefined;
  #hasReleasedEngine = false;
  #isDraining = false;
  #closing: Promise<void> | null = null;

  constructor(parts: Parts, timeoutMs: number) {
    this.#parts = parts;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * First reserves an engine in memory, because two nodes would overwrite each other's rows, and
   * removes the rows of the last node that used the engine.
   */
  start(): Promise<void> {
    const { engine, cluster } = this.#parts;
    if (engine.persistence || this.#hasReleasedEngine) return cluster.start();
    const last = engineOwners.get(engine) ?? this;
    if (last.#hasReleasedEngine) this.#emptied = engine.restore(noRows());
    else if (last !== this)
      throw new TypeError("Another node uses options.engine. Create one for each node.");
    engineOwners.set(engine, this);
    return this.#emptied ? this.#emptied.then(() => cluster.start()) : cluster.start();
  }

  close(): Promise<void> {
    this.#closing ??= this.#close().finally(this.#parts.onClosed);
    return this.#closing;
  }

  /**
   * Waits for the node's own pending calls. It runs as core's `beforeClose`, while the node can
   * still execute or forward them.
   */
  async drain(signal: AbortSignal): Promise<void> {
    this.#parts.schema.close();
    onAbort(signal, () => this.#stopCalls());
    this.#isDraining = true;
    // Jobs still run here only if the runtime or the cluster was closed instead of the node.
    await this.#parts.jobs.closeNow();
    await this.#parts.caller.drain();
    await this.#parts.leadership.drain();
  }

  #stopCalls(): void {
    this.#parts.jobs.abandon();
    this.#parts.caller.close();
    this.#parts.leadership.close();
  }

  async #close(): Promise<void> {
    const { cluster, executor, feed, clock, jobs } = this.#parts;
    // Wait for running jobs here, because core limits `drain` to an election timeout.
    const jobsClosed = jobs.close();
    if (jobs.isBusy) await jobsClosed;
    const deadline = clock.now() + this.#timeoutMs;
    feed.close();
    const closed = cluster.close();
    // A node that has not started does not call `drain`.
    if (!this.#isDraining) this.#stopCalls();
    try {
      await closed.finally(() => executor.close());
    } catch (error) {
      // After a timeout, Raft may still be using the engine, so leave it open.
      if (!isCoreError(error, "OCTOPII_TIMEOUT")) await this.#closeEngine(deadline);
      throw error;
    }
    await this.#closeEngine(deadline);
  }

  async #closeEngine(deadline: number): Promise<void> {
    const { engine, clock, scheduler } = this.#parts;
    this.#hasReleasedEngine = true;
    const closed = Promise.resolve(engine.close());
    if (await settlesWithin(closed, Math.max(0, deadline - clock.now()), scheduler)) return;
    const message = `The store's engine did not close within ${this.#timeoutMs} ms. Check the disk and end the process; acknowledged writes are safe.`;
    throw new CoreError("OCTOPII_TIMEOUT", message, { outcome: "unknown" });
  }
}
