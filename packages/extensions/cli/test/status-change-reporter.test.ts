import type { NodeStatus } from "@octopii/core";
import { describe, expect, it } from "vitest";
import type { NodeReport } from "../src/dev/node-process.ts";
import { StatusChangeReporter } from "../src/dev/status-change-reporter.ts";

function report(id: number, changes: Partial<NodeReport> = {}): NodeReport {
  const base = {
    id,
    address: `127.0.0.1:2000${id}`,
    state: "up",
    pid: 100 + id,
    status: null,
    lastLogLine: null,
    exitCause: null,
    log: `/d/${id}`,
  };
  return { ...base, ...changes } as NodeReport;
}

const leads = (term: number): Pick<NodeReport, "status"> => ({
  status: { role: "leader", term } as NodeStatus,
});
const follows: Pick<NodeReport, "status"> = { status: { role: "follower", term: 1 } as NodeStatus };

describe("StatusChangeReporter", () => {
  it("reports each new leader and the time without one", () => {
    let now = 0;
    const reporter = new StatusChangeReporter(() => now);
    const printed: string[] = [];
    const update = (...reports: NodeReport[]): void =>
      void printed.push(...reporter.update(reports).map(({ text }) => text));
    update(report(1, follows), report(2, follows));
    update(report(1, leads(1)), report(2, follows));
    update(report(1, leads(1)), report(2, follows));
    now = 1_000;
    update(report(1, { state: "killed", pid: null }), report(2, follows));
    now = 2_500;
    update(report(1, { state: "killed", pid: null }), report(2, leads(2)));
    expect(printed).toEqual([
      "node 1 is the leader in term 1",
      "node 1, the leader, pid 101, was killed by SIGKILL",
      "node 2 is the leader in term 2, after 1.5 s without a leader",
    ]);
  });

  it("ignores a stale leader with an older term", () => {
    const reporter = new StatusChangeReporter(() => 0);
    reporter.update([report(1, leads(1)), report(2, follows)]);
    expect(
      reporter.update([report(1, leads(1)), report(2, leads(2))]).map(({ text }) => text),
    ).toEqual(["node 2 is the leader in term 2"]);
    expect(reporter.update([report(1, follows), report(2, leads(2))])).toEqual([]);
  });

  it("reports the cause and last log line of an unexpected exit", () => {
    const reporter = new StatusChangeReporter(() => 0);
    reporter.update([report(3)]);
    const dead = report(3, {
      state: "crashed",
      pid: null,
      exitCause: "exit code 1",
      lastLogLine: "octopii: Node 3 stopped: full",
    });
    expect(reporter.update([dead])).toEqual([
      {
        text: "node 3, pid 103, exited unexpectedly (exit code 1); last log line: octopii: Node 3 stopped: full (log: /d/3)",
        tone: "bad",
      },
    ]);
  });

  it("reports starts, clean shutdowns and failed starts", () => {
    const reporter = new StatusChangeReporter(() => 0);
    const of = (changes: Partial<NodeReport>): string[] =>
      reporter.update([report(1, changes)]).map(({ text }) => text);
    expect(of({ state: "starting" })).toEqual([]);
    expect(of({ state: "up" })).toEqual(["node 1 is up, pid 101"]);
    expect(of({ state: "stopping" })).toEqual([]);
    expect(of({ state: "stopped", pid: null })).toEqual(["node 1 closed cleanly"]);
    expect(of({ state: "starting" })).toEqual([]);
    expect(
      of({ state: "rejected", pid: null, lastLogLine: "octopii: The log is corrupt." }),
    ).toEqual(["node 1 failed to start: The log is corrupt."]);
  });
});
