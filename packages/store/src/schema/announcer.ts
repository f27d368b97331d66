import { sleep } from "@octopii/common";
import type { NodeEvent } from "@octopii/core";
import type { NodeId, Scheduler } from "@octopii/interfaces";

const retryDelayMs = 250;

/**
 * Announces this node's release to each new leader, until the leader has accepted it. A cluster
 * sends no announcements while its leader has the newest code.
 */
export class Announcer {
  readonly #id: NodeId;
  readonly #scheduler: Scheduler;
  readonly #announce: (leaderId: NodeId, signal: AbortSignal) => Promise<boolean>;
  #controller: AbortController | null = null;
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
    if (event.type !== "role" && event.type !== "leader") return;
    this.#controller?.abort();
    const { leaderId } = event;
    if (leaderId === 0 || leaderId === this.#id || this.#isClosed) return;
    this.#controller = new AbortController();
    const { signal } = this.#controller;
    // Raft emits the event in the middle of a step, and must not be called from it.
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
