import type { Scheduler } from "@octopii/interfaces";
import type { NodeEvents } from "../monitoring/node-event-emitter.ts";
import { type LeaderView, maxLeaderPollMs } from "../protocol/methods.ts";
import type { NodeStatus } from "../types/status.ts";

/** Further polls return immediately. A client has at most one poll on each member. */
const maxPolls = 4_096;

/**
 * Serves `leaderMethod`, a long poll that returns once this node knows a leader of a newer term
 * than the client does. A client thus learns of an election without waiting for its calls to time
 * out.
 */
export class LeaderPolls {
  readonly #getStatus: () => NodeStatus;
  readonly #scheduler: Scheduler;
  /** The function that ends each poll, and the term that the poll waits to exceed. */
  readonly #polls = new Map<(view: LeaderView) => void, number>();
  #isClosed = false;

  constructor(getStatus: () => NodeStatus, events: NodeEvents, scheduler: Scheduler) {
    this.#getStatus = getStatus;
    this.#scheduler = scheduler;
    events.on("leader:changed", () => this.#endPolls());
  }

  poll(afterTerm: number | null): LeaderView | Promise<LeaderView> {
    const view = this.#getView();
    if (typeof afterTerm !== "number" || this.#polls.size >= maxPolls) return view;
    if (this.#isDue(view, afterTerm)) return view;
    return new Promise((resolve) => {
      const end = (last: LeaderView): void => {
        timer.cancel();
        this.#polls.delete(end);
        resolve(last);
      };
      const timer = this.#scheduler.setTimer(maxLeaderPollMs, () => end(this.#getView()));
      this.#polls.set(end, afterTerm);
    });
  }

  /** Ends all polls, so that they do not delay the node's shutdown. */
  close(): void {
    this.#isClosed = true;
    this.#endPolls();
  }

  #endPolls(): void {
    if (this.#polls.size === 0) return;
    const view = this.#getView();
    for (const [end, afterTerm] of this.#polls) if (this.#isDue(view, afterTerm)) end(view);
  }

  #isDue({ leaderId, term }: LeaderView, afterTerm: number): boolean {
    return this.#isClosed || (leaderId !== 0 && term > afterTerm);
  }

  #getView(): LeaderView {
    const { id, term, members, halted, leaderId: known } = this.#getStatus();
    // A client may move its calls to a member that reports a leader. A halted or closing node
    // cannot serve them, so it reports none (0).
    const leaderId = halted === null && !this.#isClosed ? known : 0;
    const leaderAddress = members.find((member) => member.id === leaderId)?.address ?? null;
    return { id, term, leaderId, leaderAddress };
  }
}
