import { onAbort, settlesWithin } from "@octopii/common";
import { CoreError, isCoreError } from "@octopii/core";
import type { Engine } from "../data/engine/engine.js";
import type { JobService } from "../features/jobs/job-client.js";
import type { Caller } from "../remote/client/caller.js";
import type { StoreParts } from "../schema/store-parts.js";
import { releaseEngine } from "./engine-claims.js";
import type { Leadership } from "./leadership.js";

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

/** Closes the components of a store node in an order that lets pending calls finish. */
export class Shutdown {
  readonly #parts: Parts;
  readonly #timeoutMs: number;
  #isDraining = false;
  #closing: Promise<void> | null = null;

  constructor(parts: Parts, timeoutMs: number) {
    this.#parts = parts;
    this.#timeoutMs = timeoutMs;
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
    const { engine, cluster, clock, scheduler } = this.#parts;
    releaseEngine(cluster);
    const closed = Promise.resolve(engine.close());
    if (await settlesWithin(closed, Math.max(0, deadline - clock.now()), scheduler)) return;
    const message = `The store's engine did not close within ${this.#timeoutMs} ms. Check the disk and end the process; acknowledged writes are safe.`;
    throw new CoreError("OCTOPII_TIMEOUT", message, { outcome: "unknown" });
  }
}
