import type { Scheduler, Timer } from "@octopii/interfaces";
import type { Index, RaftNodeEvent, RaftStatus } from "@octopii/raft";
import type { Alarm } from "../types/events.ts";
import type { Alarms } from "./alarms.ts";
import { describeForStatus } from "./divergence/digest-samples.ts";

/** A capture that delays commands for this long is slow. */
const slowCaptureMs = 1_000;
/** How often a failed snapshot or read is tried again, to learn whether its alarm can clear. */
const retryMs = 30_000;
/** Raft has no event for the end of a stall, so a stalled node polls for it. */
const stallPollMs = 50;

interface Operations {
  getStalledPart(): RaftStatus["stalledPart"];
  snapshot(): Promise<unknown> | undefined;
  /** Resolves if the entries from `index` are readable or have been compacted. */
  read(index: Index): Promise<unknown>;
}

/** Whether a member with these alarms may be unable to bring a follower up to date. */
export const isImpaired = (alarms: readonly Alarm[]): boolean =>
  alarms.some(({ type }) => type === "snapshotFailed" || type === "logUnreadable");

/** Raises and clears the alarms about a group's stalls, snapshots and old entries. */
export class StorageAlarms {
  readonly #alarms: Alarms;
  readonly #scheduler: Scheduler;
  readonly #operations: Operations;
  readonly #timers = new Map<string, Timer>();
  #isClosed = false;

  constructor(alarms: Alarms, scheduler: Scheduler, operations: Operations) {
    this.#alarms = alarms;
    this.#scheduler = scheduler;
    this.#operations = operations;
  }

  observe(event: RaftNodeEvent): void {
    if (event.type === "capture") this.#watchCapture(event.isActive);
    else if (event.type === "stalled") this.#watchStall(event.part);
    else if (event.type === "snapshotFailed") {
      this.#alarms.raise({ type: event.type, message: describeForStatus(event.error) });
      this.#clearAfter(event.type, async () => this.#operations.snapshot());
    } else if (event.type === "logUnreadable") {
      const message = `Cannot read the log from entry ${event.index}: ${describeForStatus(event.error)}. Check the disk.`;
      this.#alarms.raise({ type: event.type, message });
      this.#clearAfter(event.type, () => this.#operations.read(event.index));
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const timer of this.#timers.values()) timer.cancel();
  }

  #watchStall(part: RaftStatus["stalledPart"]): void {
    const type = "stalled";
    if (part === null) return this.#alarms.clear(type);
    const message = `The ${part === "storage" ? "disk" : "state machine"} has stopped completing work. If this lasts, fix the cause and restart only this node.`;
    this.#alarms.raise({ type, message });
    this.#setTimer(type, stallPollMs, () => this.#watchStall(this.#operations.getStalledPart()));
  }

  #watchCapture(isActive: boolean): void {
    const type = "snapshotSlow";
    const message = `Commands have waited for snapshot() for over ${slowCaptureMs} ms. Return a view, so that they need not wait.`;
    if (isActive) this.#setTimer(type, slowCaptureMs, () => this.#alarms.raise({ type, message }));
    else {
      this.#timers.get(type)?.cancel();
      this.#alarms.clear(type);
    }
  }

  #clearAfter(type: "snapshotFailed" | "logUnreadable", retry: () => Promise<unknown>): void {
    this.#setTimer(type, retryMs, () => {
      retry().then(
        () => this.#alarms.clear(type),
        () => this.#clearAfter(type, retry),
      );
    });
  }

  #setTimer(type: string, delayMs: number, callback: () => void): void {
    this.#timers.get(type)?.cancel();
    if (!this.#isClosed) this.#timers.set(type, this.#scheduler.setTimer(delayMs, callback));
  }
}
