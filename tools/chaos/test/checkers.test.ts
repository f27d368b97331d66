import { describe, expect, it, vi } from "vitest";
import { ApplicationChecker } from "../application-checker.ts";
import { LedgerChecker } from "../ledger-checker.ts";
import { LockChecker } from "../lock-checker.ts";
import { waitFor } from "../nemesis.ts";
import { type Completion, RegisterChecker } from "../register-checker.ts";
import { WatchChecker } from "../watch-checker.ts";

function createRecorder() {
  const violations: string[] = [];
  return { violations, record: () => undefined, fail: (text: string) => violations.push(text) };
}

describe("RegisterChecker", () => {
  it.each<[Completion, string | null, number]>([
    [{ type: "ok", output: { kind: "write" } }, "a", 0],
    [{ type: "ok", output: { kind: "write" } }, null, 1],
    [{ type: "fail", error: "" }, "a", 1],
    [{ type: "info", error: "" }, "a", 0],
    [{ type: "info", error: "" }, null, 0],
  ])("checks a full key after the write %j and reads of %j", (completion, value, count) => {
    const recorder = createRecorder();
    const register = new RegisterChecker("key", recorder);
    register.invoke(0, { kind: "write", value: "a" })(completion);
    while (!register.isFull)
      register.invoke(1, { kind: "read" })({ type: "ok", output: { kind: "read", value } });
    expect(recorder.violations).toHaveLength(count);
  });
});

describe("LedgerChecker", () => {
  it.each([
    ["acknowledged", [7], null],
    ["acknowledged", [], "the ledger has 0 of 1 applied commands"],
    ["acknowledged", [8], "position 0 has the commands 7 and 8"],
    ["acknowledged", [null], "position 0 is empty"],
    ["acknowledged", [7, 7], "command 7 was applied at 0 and 1"],
    ["failed", [8], null],
    ["failed", [7], "command 7 failed, but was applied"],
    ["unknown", [], null],
    ["unknown", [7], null],
    ["unknown", [7, 8, 7], "command 7 was applied at 0 and 2"],
  ])("checks the %s command 7 against the ledger %j", (outcome, ids, violation) => {
    const recorder = createRecorder();
    const ledger = new LedgerChecker(recorder);
    if (outcome === "acknowledged") ledger.checkApplied(7, 0);
    if (outcome === "failed") ledger.checkFailed(7);
    ledger.beginRead(0)({ ids, size: ids.length });
    expect(recorder.violations).toEqual(violation === null ? [] : [`exactly-once: ${violation}`]);
  });

  it("reports a command that fails after it was read", () => {
    const recorder = createRecorder();
    const ledger = new LedgerChecker(recorder);
    ledger.beginRead(0)({ ids: [7], size: 1 });
    ledger.checkFailed(7);
    expect(recorder.violations).toEqual(["exactly-once: command 7 failed, but was applied"]);
  });

  it("allows a read to miss a concurrent command", () => {
    const recorder = createRecorder();
    const ledger = new LedgerChecker(recorder);
    const check = ledger.beginRead(0);
    ledger.checkApplied(7, 0);
    check({ ids: [], size: 0 });
    expect(recorder.violations).toEqual([]);
  });
});

describe("LockChecker", () => {
  it.each([
    { isReleased: true, token: 6, violations: [] },
    { isReleased: false, token: 6, violations: [expect.stringContaining("held together")] },
    { isReleased: true, token: 5, violations: [expect.stringContaining("granted after")] },
  ])("checks token $token after token 5 (released: $isReleased)", (given) => {
    const recorder = createRecorder();
    const locks = new LockChecker(recorder);
    const first = new AbortController();
    locks.acquired(0, { token: 5, assertHeld: () => first.signal.throwIfAborted() });
    if (given.isReleased) first.abort();
    locks.acquired(1, { token: given.token, assertHeld: () => undefined });
    expect(recorder.violations).toEqual(given.violations);
  });
});

describe("WatchChecker", () => {
  const a = { key: "key", value: "a", modRevision: 3, version: 1 };
  const b = { key: "key", value: "b", modRevision: 7, version: 2 };

  function check(changes: (typeof a)[], result: number | "not written" | "unknown", stored = b) {
    const recorder = createRecorder();
    const watches = new WatchChecker(2, recorder);
    watches.sent("key", "a");
    watches.sent("key", "b");
    watches.settled("a", 3);
    for (const change of [a, b]) watches.delivered(0, change);
    for (const change of changes) watches.delivered(1, change);
    watches.settled("b", result);
    watches.finish([[b], [stored]]);
    return recorder.violations.join("\n");
  }

  it("accepts complete watches", () => {
    expect(check([a, b], 7)).toBe("");
    expect(check([a, b], "unknown")).toBe("");
  });

  it("rejects a gap, a duplicate, a wrong order and a missing end", () => {
    expect(check([b], 7)).toContain("after version 0");
    expect(check([a, a, b], 7)).toContain("after revision 3");
    expect(check([b, a], 7)).toContain("after revision 7");
    expect(check([a], "unknown", a)).toContain("1 of 2 watchers");
  });

  it("rejects changes that contradict the writer or the stored keys", () => {
    expect(check([a, b], "not written")).toContain("saw it fail");
    expect(check([a, b], 8)).toContain("revisions 7 and 8");
    expect(check([a, { ...b, value: "c" }], 7)).toContain("never sent");
    expect(check([a, b], 7, a)).toContain("differ");
  });
});

it("fails a cluster that makes no progress", async () => {
  const history = { violation: null, elapsedMs: 0 };
  const attempt = async () => {
    history.elapsedMs += 100_000;
    return "no write succeeded";
  };
  await expect(waitFor(history, attempt)).rejects.toThrow("progress: no write succeeded");
});

it.each<[string, (checker: ApplicationChecker) => void]>([
  ["store time", (checker) => checker.checkTime(86_400_000, 0, 5)],
  ["cron", (checker) => checker.checkRuns([{ key: 1, value: 2 }])],
  ["jobs", (checker) => [1, 1].map((position) => checker.checkEnqueued({ group: 0, position }))],
  [
    "jobs",
    (checker) =>
      checker.checkCommitted([{ key: 0, value: { position: 1, violation: "1 after 1" } }]),
  ],
  ["topic", (checker) => checker.checkRead(1, 7)],
  ["topic", (checker) => [0, 1].map((offset) => checker.checkRead(offset, 7))],
  ["topic", (checker) => [checker.checkMessage(0, 7), checker.checkRead(0, 8)]],
  ["migration", (checker) => checker.checkMigrated({ version: 2, rows: [{ key: 0, value: 2 }] })],
])("reports a violation of %s", (property, violate) => {
  const fail = vi.fn();
  violate(new ApplicationChecker({ record: vi.fn(), fail }));
  expect(fail).toHaveBeenCalledWith(expect.stringMatching(`^${property}: `));
});

it("makes no progress while an acknowledged job or message is missing", () => {
  const checker = new ApplicationChecker({ record: vi.fn(), fail: vi.fn() });
  checker.checkEnqueued({ group: 0, position: 1 });
  checker.checkMessage(0, 7);
  const findMissing = checker.trackProgress();
  expect(findMissing()).toBe("job 1 of group 0 has not committed");
  checker.checkCommitted([{ key: 0, value: { position: 1, violation: null } }]);
  expect(findMissing()).toBe("the topic's reader is at offset 0");
  expect(checker.trackProgress(0)()).not.toBeNull();
  checker.checkRead(0, 7);
  expect([checker.trackProgress(0)(), findMissing()]).toEqual([null, expect.any(String)]);
  checker.checkRead(1, 8);
  expect(findMissing()).toBeNull();
});

it("does not count a cron run after a gap, so that a lost run stops progress", () => {
  const checker = new ApplicationChecker({ record: vi.fn(), fail: vi.fn() });
  checker.checkRuns([5, 6, 8].map((key) => ({ key, value: 1 })));
  expect(checker.lastRun).toBe(6);
});
