import type { Scheduler } from "@octopii/interfaces";

/** What a caller needs from the runner. */
interface GroupCallerOwner {
  readonly scheduler: Scheduler;
  readonly enqueue: () => void;
  /** Called when the caller has no groups and owes no rest. */
  readonly forget: () => void;
}

/** The groups that share a budget of memory, and one turn among the node's stale queries. */
export class GroupCaller<Group> {
  readonly maxBytes: number;
  /** The groups that have stale queries, in the order of their turns. */
  readonly waiting: Set<Group> = new Set();
  bytes = 0;
  readonly #owner: GroupCallerOwner;
  #groups = 0;
  #rests = 0;

  constructor(maxBytes: number, owner: GroupCallerOwner) {
    this.maxBytes = maxBytes;
    this.#owner = owner;
  }

  retain(): void {
    this.#groups++;
  }

  release(): void {
    if (--this.#groups + this.#rests === 0) this.#owner.forget();
  }

  requestTurn(): void {
    if (this.#rests === 0 && this.waiting.size > 0) this.#owner.enqueue();
  }

  /** Takes no turn for `durationMs`. */
  rest(durationMs: number): void {
    this.#rests++;
    this.#owner.scheduler.setTimer(durationMs, () => {
      if (--this.#rests + this.#groups === 0) this.#owner.forget();
      else this.requestTurn();
    });
  }
}
