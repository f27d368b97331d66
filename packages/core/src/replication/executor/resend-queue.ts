import { CoreError } from "../../types/errors.ts";
import type { QueuedCall } from "./queued-call.ts";

/** Bounds the size of an announcement, and what each voter remembers of it. */
const maxPauseCalls = 1_024;

/** What a majority of the voters has granted for a list of resent commands. */
export interface GrantedPause {
  /** For how long the leader may block without an election. */
  readonly limitMs: number;
  /** The commands that an earlier leader listed in a pause that it never ended. */
  readonly suspectIds: readonly string[];
}

/** Announces the commands to the voters, and runs `work` once a majority knows them. */
export type RunInPause = (
  commandIds: readonly string[],
  work: (pause: GrantedPause) => void,
) => Promise<void>;

/**
 * The resent commands that wait for a pause of the leader.
 *
 * A command is resent after its leader was lost, and may itself be the cause. If each leader simply
 * ran it, a slow command would depose one after another, and a fatal one would crash them all. In
 * an announced pause, a slow command causes no election, and a crash leaves the voters with a list
 * of suspects, which no later leader runs.
 */
export class ResendQueue {
  readonly #runInPause: RunInPause;
  readonly #runBatch: (calls: Set<QueuedCall>, pause: GrantedPause) => void;
  readonly #calls = new Set<QueuedCall>();
  #isDraining = false;

  /** @param runBatch - Runs at least the first call. The others then get another pause. */
  constructor(
    runInPause: RunInPause,
    runBatch: (calls: Set<QueuedCall>, pause: GrantedPause) => void,
  ) {
    this.#runInPause = runInPause;
    this.#runBatch = runBatch;
  }

  add(call: QueuedCall): void {
    this.#calls.add(call);
    // Waiting for a microtask lets the calls that arrive together share a pause.
    if (!this.#isDraining) queueMicrotask(() => void this.#drain());
    this.#isDraining = true;
  }

  delete(call: QueuedCall): void {
    this.#calls.delete(call);
  }

  async #drain(): Promise<void> {
    while (this.#calls.size > 0) await this.#runPause([...this.#calls].slice(0, maxPauseCalls));
    this.#isDraining = false;
  }

  async #runPause(calls: readonly QueuedCall[]): Promise<void> {
    const ids = calls.map((call) => call.resentId as string);
    // A call leaves the queue if it times out or is aborted during the announcement.
    const listWaiting = () => calls.filter((call) => call.isWaiting && this.#calls.has(call));
    try {
      await this.#runInPause(ids, (pause) => this.#runBatch(new Set(listWaiting()), pause));
    } catch (cause) {
      const message = "The leader could not announce a resent command to a quorum. Retry shortly.";
      const error = new CoreError("OCTOPII_UNAVAILABLE", message, { cause });
      for (const call of listWaiting()) call.reject(error);
    }
    for (const call of calls) if (!call.isWaiting) this.#calls.delete(call);
  }
}
