import { describe, expect, it } from "vitest";
import type { Configuration } from "../../src/index.ts";
import type { ClusterSetup } from "../property/cluster.ts";
import { effort } from "../property/explore.ts";
import type { OracleLike } from "../property/oracle.ts";
import { FuzzCluster, type FuzzRun, runFuzzer } from "./fuzz-run.ts";
import { generateByzantine, mutate } from "./hostile-messages.ts";

const messages = effort > 1 ? 3_000_000 : 300_000;

/**
 * An oracle that checks nothing. Byzantine members can make a group commit anything, so the
 * cluster-wide invariants do not hold. Each replica still checks its local invariants.
 */
const createNoopOracle = (initialConfiguration: Configuration): OracleLike => ({
  committed: [],
  committedIndex: 0,
  latest: { index: 0, configuration: initialConfiguration },
  ...{
    written: noop,
    sent: noop,
    elected: noop,
    commits: noop,
    applied: noop,
    snapshotted: noop,
    configured: noop,
  },
});
const noop = (): void => undefined;

class ByzantineCluster extends FuzzCluster {
  constructor(setup: ClusterSetup) {
    super(setup, { createOracle: createNoopOracle });
  }
}

function injectByzantine(fuzz: FuzzRun): void {
  const picked = fuzz.target();
  if (picked === null) return;
  const { replica } = picked;
  const batch = Array.from({ length: 1 + fuzz.random.below(16) }, () => {
    const target = { ...picked.target, status: replica.status };
    const real = fuzz.random.chance(0.4) ? fuzz.replay() : null;
    return real === null ? generateByzantine(target) : { ...mutate(target, real), to: replica.id };
  });
  for (const message of batch) {
    if (message.type !== "InstallSnapshot") replica.receive(message);
    // Snapshot data is stored before the core sees the message. The disk cannot hold two different
    // snapshots with the same index.
    else if (!replica.disk.snapshots.has(message.snapshot.index))
      replica.receiveSnapshot(message, { metadata: message.snapshot, hash: 0 });
  }
  fuzz.injected += batch.length;
  replica.step();
}

describe("hostile input from members", () => {
  it("never makes a replica throw, truncate committed entries or lower its term or commit", {
    timeout: 600_000,
  }, () => {
    const run = (fuzz: FuzzRun): void => {
      fuzz.runActions(fuzz.random.below(6));
      injectByzantine(fuzz);
    };
    const stepAll = ({ cluster }: FuzzRun): void => {
      for (const replica of cluster.replicas) replica.step();
    };
    const seen = runFuzzer(
      { count: messages, perRun: 10_000, Cluster: ByzantineCluster },
      run,
      stepAll,
    );
    expect(seen.get("injected")).toBeGreaterThanOrEqual(messages);
    for (const event of [
      "truncate",
      "commit",
      "snapshot restored",
      "appendMismatch",
      "drop secondLeader",
      "drop malformed",
    ]) {
      expect(seen.get(event) ?? 0, event).toBeGreaterThan(20);
    }
  });
});
