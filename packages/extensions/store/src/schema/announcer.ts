import { sleep } from "@octopii/common";
import type { NodeEvent } from "@octopii/core";
import type { NodeId, Scheduler } from "@octopii/interfaces";

const retryDelayMs = 250;

/**
 * Sends this node's manifest to each new leader, which records it and hands over if its own code is
 * older. It starts again when the membership changes, because a learner may have become a voter.
 */
export class Announcer {
  readonly #id: NodeId;
  readonly #scheduler: Scheduler;
  readonly #announce: (leaderId: NodeId, signal: AbortSignal) => Promise<boolean>;
  #controller: AbortController | null = null;
  #leaderId: NodeId = 0;
  #isClosed = false;

  /** @param announce - Resolves with whether the leader needs no further announcement. */
  constructor(
    id: NodeId,
    scheduler: Scheduler,
    announce: (leaderId: NodeId, signal: AbortSignal) => Promise<boolean>,
  ) {
    this.#id = id;
    this.#scheduler = scheduler;
    this.#announce = announce;
  }

  observe(event: NodeEvent): void {
    if (event.type === "stopped") this.close();
    if (event.type === "role" || event.type === "leader") this.#leaderId = event.leaderId;
    else if (event.type !== "configuration") return;
    this.#controller?.abort();
    const leaderId = this.#leaderId;
    if (leaderId === 0 || leaderId === this.#id || this.#isClosed) return;
    this.#controller = new AbortController();
    const { signal } = this.#controller;
    // Defer the call. Raft emits this event while it processes a message, and is not reentrant.
    this.#scheduler.nextTurn(() => void this.#repeat(leaderId, signal));
  }

  close(): void {
    this.#isClosed = true;
    this.#controller?.abort();
  }

  async #repeat(leaderId: NodeId, signal: AbortSignal): Promise<void> {
    while (!signal.aborted && !(await this.#announce(leaderId, signal).catch(() => false)))
      await sleep(this.#scheduler, retryDelayMs, signal);
  }
}
