import { readdirSync, readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { repositoryRoot } from "../../shared/root.js";
import { parseDirectives } from "../data-driven.js";
import { run as runEtcd } from "../etcd-raft.js";
import { createOwnReplay, run } from "../octopii.js";
import { replayFile } from "../replay-file.js";
import { CountingReport, type Summary } from "../report.js";

const scenarios = join(repositoryRoot, "tools/conformance/scenarios");
const files = readdirSync(scenarios).filter((name) => name.endsWith(".txt"));
const read = (file: string) => readFileSync(join(scenarios, file), "utf8");

function runCases(text: string, createReplay: typeof createOwnReplay = createOwnReplay): Summary {
  const report = new CountingReport(() => undefined);
  replayFile("file.txt", text, createReplay, report);
  return report.summary();
}

/** Runs the directives and returns the output of the last one. */
function runDirectives(...directives: readonly string[]): string {
  const parsed = parseDirectives(directives.map((one) => `${one}\n----\n\n`).join(""));
  const replay = createOwnReplay(parsed);
  return parsed.map((directive) => replay(directive)).at(-1) ?? "";
}

describe("our Raft scenarios", () => {
  it.each(files)("%s", (file) => {
    const { passed, failures } = runCases(read(file));
    expect(failures).toEqual([]);
    expect(passed).toBeGreaterThan(5);
  });

  it("expect no invalid directives and no failed assertions", () => {
    const errorPattern =
      /unknown command|has no option|unknown assertion|^there is no|is down$|must name each|^the nodes differ|^the .* (is|differ) .*, not /m;
    for (const file of files)
      for (const { expected } of parseDirectives(read(file)))
        expect(expected).not.toMatch(errorPattern);
  });
});

const election = `add-nodes 3 voters=(1,2,3) index=10
----
INFO 1 switched to configuration voters=(1 2 3)
INFO 1 became follower at term 0
INFO newRaft 1 [peers: [1,2,3], term: 0, commit: 10, applied: 10, lastindex: 10, lastterm: 1]
INFO 2 switched to configuration voters=(1 2 3)
INFO 2 became follower at term 0
INFO newRaft 2 [peers: [1,2,3], term: 0, commit: 10, applied: 10, lastindex: 10, lastterm: 1]
INFO 3 switched to configuration voters=(1 2 3)
INFO 3 became follower at term 0
INFO newRaft 3 [peers: [1,2,3], term: 0, commit: 10, applied: 10, lastindex: 10, lastterm: 1]

campaign 2
----
INFO 2 is starting a new election at term 0
INFO 2 became candidate at term 1
INFO 2 [logterm: 1, index: 10] sent MsgVote request to 1 at term 1
INFO 2 [logterm: 1, index: 10] sent MsgVote request to 3 at term 1

process-ready 2
----
Ready MustSync=true:
Lead:0 State:StateCandidate
HardState Term:1 Vote:2 Commit:10
Messages:
2->1 MsgVote Term:1 Log:1/10
2->3 MsgVote Term:1 Log:1/10
INFO 2 received MsgVoteResp from 2 at term 1
INFO 2 has received 1 MsgVoteResp votes and 0 vote rejections
`;

describe("scenario replay", () => {
  it("passes when the output matches", () => {
    expect(runCases(election)).toEqual({ passed: 3, failed: 0, failures: [], notes: [] });
  });

  it.each([
    ["a wrong message", "2->3 MsgVote Term:1 Log:1/10", "2->3 MsgVote Term:2 Log:1/10"],
    ["a wrong log line", "INFO 2 became candidate at term 1", "INFO 2 became candidate at term 2"],
    ["a wrong state", "HardState Term:1 Vote:2 Commit:10", "HardState Term:1 Vote:2 Commit:11"],
    [
      "reordered lines",
      "2->1 MsgVote Term:1 Log:1/10\n2->3 MsgVote Term:1 Log:1/10",
      "2->3 MsgVote Term:1 Log:1/10\n2->1 MsgVote Term:1 Log:1/10",
    ],
    ["a missing line", "\n2->3 MsgVote Term:1 Log:1/10", ""],
    ["a trailing space", "MustSync=true:", "MustSync=true: "],
  ])("fails on %s", (_, right, wrong) => {
    const text = election.replace(right, wrong);
    expect(text).not.toBe(election);
    const { passed, failed, failures } = runCases(text);
    expect({ passed, failed }).toEqual({ passed: 2, failed: 1 });
    expect(failures[0]?.message).toMatch(/^[-+] /m);
  });

  it("prints an error for an invalid directive", () => {
    expect(runDirectives("fly 1")).toBe("unknown command");
    expect(runDirectives("add-nodes 1 voters=(1) index=2 wings=2")).toBe(
      "add-nodes has no option wings",
    );
    expect(runDirectives("add-nodes 1 voters=(1) index=1")).toBe(
      "index must be specified as > 1 due to bootstrap",
    );
    expect(runDirectives("campaign 1")).toBe("there is no node 1");
    expect(runDirectives("campaign x")).toBe("x is not a number");
    expect(runCases("campaign 1\n").failures[0]?.message).toMatch(/no ---- follows/);
    expect(runCases("# nothing\n")).toMatchObject({ passed: 0, failed: 1 });
  });

  it("prints an error for each failed assertion", () => {
    const setUp = [
      "add-nodes 3 voters=(1,2,3) index=10",
      "campaign 1",
      "stabilize",
      "propose 1 x",
      "process-ready 1",
    ];
    const after = (directive: string) => runDirectives(...setUp, directive);
    for (const right of [
      "leader=1",
      "commit id=1 index=11",
      "applied id=2 index=11",
      "same-state 1 2 3",
      "same-log 2 3",
    ]) {
      expect(after(`assert ${right}`)).toBe("ok");
    }
    expect(after("assert leader=2")).toBe("the leader of term 1 is 1, not 2");
    expect(after("assert leader=0")).toBe("the leader of term 1 is 1, not 0");
    expect(after("assert commit id=1 index=12")).toBe("the commit index is 11, not 12");
    expect(after("assert applied id=1 index=10")).toBe("the applied index is 11, not 10");
    expect(after("assert content id=1 text=x")).toBe("the content is , not x");
    expect(after("assert same-log 1 2")).toMatch(
      /^the nodes differ in their log: .*1\/12 EntryNormal "x"/,
    );
    expect(after("assert same-log 1")).toMatch(/at least two/);
    expect(after("assert same-weather 1 2")).toBe("unknown assertion same-weather");
  });

  it("delivers nothing to a node that is down, or across a partition", () => {
    const setUp = [
      "log-level none",
      "add-nodes 2 voters=(1,2) index=10",
      "campaign 1",
      "process-ready 1",
    ];
    expect(runDirectives(...setUp, "log-level info", "partition 1", "deliver-msgs 2")).toBe(
      "dropped: 1->2 MsgVote Term:1 Log:1/10",
    );
    expect(runDirectives(...setUp, "log-level info", "crash 2", "deliver-msgs 2")).toBe(
      "dropped: 1->2 MsgVote Term:1 Log:1/10",
    );
    expect(runDirectives(...setUp, "crash 2", "campaign 2")).toBe("node 2 is down");
    expect(runDirectives(...setUp, "restart 2")).toBe("node 2 is up: crash it first");
  });

  it("accepts only the election timeout that the core has drawn", () => {
    const setUp = [
      "log-level none",
      "add-nodes 1 voters=(1) index=10",
      "set-randomized-election-timeout 1 timeout=5",
      "log-level info",
    ];
    expect(runDirectives(...setUp, "tick 1 ticks=4")).toBe("ok");
    expect(runDirectives(...setUp, "tick 1 ticks=5")).toMatch(/starting a new election/);
    const text =
      "add-nodes 1 voters=(1) index=10\n----\n\nset-randomized-election-timeout 1 timeout=5\n----\n\n";
    const [add, set] = parseDirectives(text);
    if (add === undefined || set === undefined) throw new Error("expected two directives");
    const replay = createOwnReplay([add]);
    replay(add);
    expect(replay(set)).toMatch(/^the election timeout is 3/);
  });
});

describe("the runners", () => {
  let dir = "";
  beforeEach(async () => {
    dir = await mkdtemp(join(tmpdir(), "octopii-scenarios-"));
  });
  afterEach(() => rm(dir, { recursive: true, force: true }));

  it("fail on a folder without scenarios", async () => {
    const report = new CountingReport(() => undefined);
    await run(dir, report);
    await runEtcd(dir, report);
    expect(report.summary().failures.map(({ name }) => name)).toEqual([
      "octopii",
      "quorum",
      "confchange",
      "interaction",
    ]);
  });
});
