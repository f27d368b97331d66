import { expect, it } from "vitest";
import { Progress } from "../../src/core/progress.ts";
import { RaftState } from "../../src/core/raft-state.ts";
import type { Message } from "../../src/index.ts";
import { resolveRaftCoreOptions } from "../../src/options.ts";
import { enableProgressChecks } from "./check-progress.ts";

enableProgressChecks();

/** Returns the valid record of a follower that has stored 5 entries, and a send that checks it. */
function createRecord(): { progress: Progress; send: (type: Message["type"]) => void } {
  const progress = new Progress(2, 1, resolveRaftCoreOptions({}));
  progress.updateMatchIndex(5);
  progress.recovery.recordAcknowledged(6, 1);
  progress.becomeReplicate();
  const leader = { id: 1, progress: [progress], messages: [] };
  const send = (type: Message["type"]): void =>
    RaftState.prototype.send.call(leader, { type, from: 1, to: 2 } as Message);
  send("Heartbeat");
  return { progress, send };
}

it.each([
  [{ nextIndex: 5 }, "matchIndex < nextIndex"],
  [{ nextIndex: 7 }, "inflights holds the entries in flight"],
  [{ state: "probe", inflights: { count: 1 } }, "inflights holds the entries in flight"],
  [{ state: "snapshot", pendingSnapshot: 6 }, "pendingSnapshot < nextIndex"],
  [{ pendingSnapshot: 3 }, "pendingSnapshot is 0 outside snapshot"],
  [{ matchIndex: 4, nextIndex: 5 }, "matchIndex decreases only in a recovery"],
  [{ matchIndex: 7, nextIndex: 8 }, "matchIndex <= acknowledgedIndex"],
  [{ recovery: { acknowledgedIndex: 5 } }, "acknowledgedIndex never decreases"],
])("fails after the change %j", (change, invariant) => {
  const { progress, send } = createRecord();
  Object.assign(progress, change);
  expect(() => send("InstallSnapshot")).toThrow(`violates "${invariant}"`);
});

it("allows a recovery to reset the match index", () => {
  const { progress, send } = createRecord();
  progress.beginRecovery(1, 7);
  expect(() => send("Heartbeat")).not.toThrow();
});

it("allows a delayed rejection to lower the next index during a snapshot", () => {
  const { progress, send } = createRecord();
  progress.becomeSnapshot(9);
  progress.handleRejection(9, 6);
  expect(progress.view()).toMatchObject({ state: "snapshot", pendingSnapshot: 9, nextIndex: 7 });
  expect(() => send("Heartbeat")).not.toThrow();
  progress.becomeProbe(true);
  expect(progress.nextIndex).toBe(10);
});
