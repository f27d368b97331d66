import { findLeader } from "../status/status-table.ts";
import { formatDuration, type Tone } from "../terminal/text.ts";
import type { NodeReport } from "./node-process.ts";

/** A change in the cluster, described for the user. */
export interface StatusChange {
  readonly text: string;
  readonly tone: Tone;
}

/** Compares successive node reports and describes what changed. */
export class StatusChangeReporter {
  readonly #now: () => number;
  #before: readonly NodeReport[] = [];
  #leader: { readonly id: number; readonly term: number } | null = null;
  /** When the last leader was lost. Null while there is a leader, and before the first election. */
  #leaderlessSince: number | null = null;

  /** @param now - A monotonic clock in milliseconds. */
  constructor(now: () => number) {
    this.#now = now;
  }

  update(reports: readonly NodeReport[]): StatusChange[] {
    const changes = reports.flatMap((report) => this.#detectProcessChange(report));
    changes.push(...this.#detectLeaderChange(reports));
    this.#before = reports;
    return changes;
  }

  #detectProcessChange(report: NodeReport): StatusChange[] {
    const { id, state, pid, lastLogLine, exitCause, log } = report;
    const before = this.#before.find((one) => one.id === id);
    if (before === undefined || before.state === state) return [];
    const exited = `node ${id}${this.#leader?.id === id ? ", the leader" : ""}, pid ${before.pid},`;
    const last = lastLogLine === null ? "" : `; last log line: ${lastLogLine}`;
    const texts: Partial<Record<NodeReport["state"], string>> = {
      up: `node ${id} is up, pid ${pid}`,
      stopped: `node ${id} closed cleanly`,
      killed: `${exited} was killed by SIGKILL`,
      crashed: `${exited} exited unexpectedly (${exitCause ?? "unknown cause"})${last} (log: ${log})`,
      rejected: `node ${id} failed to start: ${(lastLogLine ?? "no output").replace(/^octopii: /, "")}`,
    };
    const text = texts[state];
    const tone = state === "up" || state === "stopped" ? "quiet" : "bad";
    return text === undefined ? [] : [{ text, tone }];
  }

  #detectLeaderChange(reports: readonly NodeReport[]): StatusChange[] {
    const leader = findLeader(reports);
    const newest = leader?.status ? { id: leader.id, term: leader.status.term } : null;
    const old = this.#leader;
    if (newest === null) {
      if (old !== null) this.#leaderlessSince = this.#now();
      this.#leader = null;
      return [];
    }
    this.#leader = newest;
    if (old?.id === newest.id && old.term === newest.term) return [];
    const gap =
      this.#leaderlessSince === null
        ? ""
        : `, after ${formatDuration(this.#now() - this.#leaderlessSince)} without a leader`;
    this.#leaderlessSince = null;
    return [{ text: `node ${newest.id} is the leader in term ${newest.term}${gap}`, tone: "good" }];
  }
}
