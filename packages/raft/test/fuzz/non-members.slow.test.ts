import { describe, expect, it } from "vitest";
import { effort } from "../property/explore.ts";
import { checkInvariant } from "../property/violation.ts";
import { FuzzCluster, type FuzzRun, runFuzzer } from "./fuzz-run.ts";
import { generateHarmless } from "./hostile-messages.ts";
import { generateInvalid } from "./invalid-messages.ts";

/** The number of injected messages: impossible, malformed, stale, replayed or from non-members. */
const messages = effort > 1 ? 7_000_000 : 700_000;

/**
 * Picks a replica and lets it finish its pending work, so that the next step handles only injected
 * messages.
 */
function pickIdleReplica(fuzz: FuzzRun): ReturnType<FuzzRun["target"]> {
  const picked = fuzz.target();
  if (picked === null) return null;
  const { replica, target } = picked;
  // A write that needs no fsync releases its messages only in the next step.
  for (let step = 0; step < 3; step++) replica.step();
  return { replica, target: { ...target, status: replica.status, log: replica.disk.view } };
}

function injectInvalid(fuzz: FuzzRun): void {
  const picked = pickIdleReplica(fuzz);
  if (picked === null) return;
  const { replica, target } = picked;
  const batch = Array.from({ length: 1 + fuzz.random.below(60) }, () => generateInvalid(target));
  const { cluster } = fuzz;
  const dropsBefore = cluster.drops();
  const before = JSON.stringify(replica.status);
  const packets = cluster.packets.length;
  fuzz.inject(replica, batch);
  checkInvariant(
    JSON.stringify(replica.status) === before && cluster.packets.length === packets,
    () => {
      return `an invalid message had an effect: ${JSON.stringify(batch)}\n${before}\n${JSON.stringify(replica.status)}`;
    },
  );
  checkInvariant(
    cluster.drops() === dropsBefore + batch.length,
    () => `an invalid message was not counted as dropped: ${JSON.stringify(batch)}`,
  );
}

function injectHarmless(fuzz: FuzzRun): void {
  const picked = pickIdleReplica(fuzz);
  if (picked === null) return;
  const { replica, target } = picked;
  const batch = Array.from({ length: 1 + fuzz.random.below(12) }, () => generateHarmless(target));
  fuzz.inject(replica, batch);
}

/** Replays earlier real messages to one replica, in random order. */
function injectReplays(fuzz: FuzzRun): void {
  const picked = fuzz.target();
  if (picked === null) return;
  const again = Array.from({ length: 1 + fuzz.random.below(20) }, () => fuzz.replay());
  const ours = again.flatMap((message) => (message?.to === picked.replica.id ? [message] : []));
  fuzz.inject(picked.replica, ours);
}

describe("hostile input from outside the group", () => {
  it("is counted and dropped, changes no commit and leaves the group working", {
    timeout: 600_000,
  }, () => {
    const run = (fuzz: FuzzRun): void => {
      fuzz.runActions(fuzz.random.below(10));
      injectInvalid(fuzz);
      injectInvalid(fuzz);
      injectHarmless(fuzz);
      injectReplays(fuzz);
    };
    const seen = runFuzzer(
      { count: messages, perRun: 20_000, Cluster: FuzzCluster },
      run,
      ({ cluster }) => cluster.recover(900),
    );
    expect(seen.get("injected")).toBeGreaterThanOrEqual(messages);
    for (const reason of [
      "malformed",
      "wrongRecipient",
      "unknownSender",
      "staleTerm",
      "secondLeader",
      "unexpected",
      "leaderIsAlive",
    ]) {
      expect(seen.get(`drop ${reason}`) ?? 0, reason).toBeGreaterThan(1000);
    }
    expect(seen.get("commit")).toBeGreaterThan(1000);
  });
});
