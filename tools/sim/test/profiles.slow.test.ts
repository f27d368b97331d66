import { expect, it } from "vitest";
import { runCluster } from "../run-cluster.ts";

const operatorMarks = [
  "single node restarted to grow",
  "outdated list of one refused",
  "join with a list of one refused",
  "first member wiped",
  "recovered from data loss",
];

it.each([
  [
    "server",
    [
      "starts from a snapshot",
      "lost entries detected",
      "changes confirmed",
      "announced pause with leases",
      "announced pause without leases",
    ],
  ],
  ["operator", operatorMarks],
  ["server-operator", operatorMarks],
  ["directories", ["vote moved", "replaced directory returned", "lease read checked"]],
  ["server-directories", ["vote moved", "vote misdelivered", "lease read checked"]],
  ["async-machine", ["starts from a snapshot", "commands resent", "backup restored"]],
  [
    "store",
    ["timer fired", "job retried", "engine reopened", "migration step", "call during a rollback"],
  ],
  ["store-crashes", ["exit contained", "job abort reached its bound"]],
  [
    "store-leaders",
    [
      "timer fired",
      "job retried",
      "session read on a follower without a round trip",
      "node behind the session of a node",
      "node behind the session of a client",
    ],
  ],
  ["store-clocks", ["lock granted", "cron job ran"]],
  [
    "store-jobs",
    [
      "job lost its worker",
      "late completion refused",
      "dead letter recorded",
      "job concurrency reached",
      "message consumed",
      "worker killed",
    ],
  ],
  [
    "typed",
    [
      "typed: unknown outcome resolved",
      "resend: fatal call failed",
      "resend: blocked in a pause",
      "resend: slow call committed",
    ],
  ],
  [
    "deploys-typed",
    [
      "resend: fatal call failed",
      "typed: migrated",
      "typed: migration failed",
      "typed: unknown outcome resolved",
      "typed: session evicted",
      "typed: result dropped",
      "typed: access denied",
      "typed: input refused",
      "typed: older caller served",
      "typed: newer caller served",
      "deploy: node stayed unready",
      "typed: large collections emptied",
      "typed: thousands of items",
      "live query: moved to another member",
      "live query: reached the last state",
      "client transfer: fetched what was sent",
      "leader task: wrote",
      "leader task: aborted",
    ],
  ],
  [
    "deploys",
    [
      "deploy: canaryRollback",
      "deploy: migration",
      "deploy: job",
      "deploy: faulty migration",
      "deploy: default seen after a skipped release",
      "deploy: older caller served",
      "deploy: crash while preparing rows",
      "deploy: failover while preparing rows",
      "deploy: failover while converting rows",
    ],
  ],
  [
    "store-overload",
    ["flood refused", "served after a flood", "job completed by the sender of a flood"],
  ],
  [
    "order",
    [
      "order: leader call applied",
      "order: follower call applied",
      "order: client call applied",
      "order: shuffled client call applied",
      "order: large call applied",
      "order: keyed call applied",
      "order: call aborted",
      "order: call rejected",
      "order: unknown outcome",
      "order: migrated",
      "order: key repeated after a restore",
    ],
  ],
  [
    "files",
    [
      "files: put on a leader",
      "files: put on a follower",
      "files: put on a client",
      "files: get on a client",
      "files: delete on a follower",
      "files: bit flipped",
      "files: bit flipped in a pack",
      "files: all deleted and purged",
      "files: majority checked",
      "files: read after a restore",
    ],
  ],
  [
    "uploads",
    [
      "uploads: stored",
      "uploads: expired",
      "uploads: deleted",
      "uploads: purged",
      "uploads: migrated",
      "uploads: read after a restore",
      "uploads: recovered by force",
    ],
  ],
  [
    "upgrade",
    [
      "upgrade: rolled back",
      "upgrade: rollback refused",
      "upgrade: command of version 3",
      "upgrade: command of version 4",
    ],
  ],
  [
    "store-uploads",
    [
      "stored",
      "stored by a timer or a job",
      "uploaded by a job",
      "expired",
      "deleted",
      "purged",
      "imported",
      "reverted",
      "FILE_MISSING",
      "migrated",
      "restored",
    ].map((mark) => `store uploads: ${mark}`),
  ],
  ["store-rows", ["damaged rows repaired"]],
  ["store-tables", ["duplicate fixed", "index build resumed", "index removed"]],
  [
    "store-locks",
    [
      "lock granted",
      "coordinator got a lock",
      "cron job ran",
      "lock/semaphore shared",
      "lock/read-write shared",
    ],
  ],
])("passes the checks of the profile %s", { timeout: 600_000 }, async (profile, marks) => {
  // An index build takes several steps only once the table has filled.
  const short = { operations: profile === "store-tables" ? 120 : 60, meanMsBetweenFaults: 200 };
  // A single node must have time to grow to three voters before the operator can wipe it.
  const growing = { nodes: 1, operations: 300, meanMsBetweenFaults: 2_000 };
  // A remote client seldom reaches a node that lags its session, and half of the plans have none.
  const remote = profile === "store-leaders" && { clients: 6, remoteClients: 5 };
  const plan = profile.endsWith("operator") ? growing : { ...short, ...remote };
  // Any change to the protocol changes what a given seed reaches.
  let faultCount = 0;
  let missing = marks;
  for (let seed = 1; seed <= 60 && (missing.length > 0 || faultCount === 0); seed++) {
    const { failure, reached, faults } = await runCluster({ profile, seed, plan });
    expect(failure).toBeNull();
    missing = missing.filter((mark) => !(mark in reached));
    faultCount += Object.keys(faults).length;
  }
  expect(missing).toEqual([]);
  expect(faultCount).toBeGreaterThan(0);
});

it("checks a harmless call that fails along with a fatal one", { timeout: 240_000 }, async () => {
  // The two calls must overlap, which the short plan above achieves in only one of 70 seeds.
  const plan = { clients: 10, operations: 200, meanMsBetweenFaults: 2_000 };
  let hasFailed = false;
  for (let seed = 1; seed <= 60 && !hasFailed; seed++) {
    const { failure, reached } = await runCluster({ profile: "typed", seed, plan });
    expect(failure).toBeNull();
    hasFailed = "resend: harmless call failed" in reached;
  }
  expect(hasFailed).toBe(true);
});

it("checks direct reads while a store grows from one voter", { timeout: 240_000 }, async () => {
  const plan = {
    ...{ nodes: 1, spares: 2, learners: 0, clients: 2, remoteClients: 0, operations: 80 },
    changes: ["learner", "voter"] as const,
    meanMsBetweenChanges: 150,
  };
  let hasGrown = false;
  for (let seed = 1; seed <= 20 && !hasGrown; seed++) {
    const { failure, reached, changes } = await runCluster({
      profile: "store-leaders",
      seed,
      plan,
    });
    expect(failure).toBeNull();
    hasGrown = "direct linearizable read beside a learner" in reached && "voter done" in changes;
  }
  expect(hasGrown).toBe(true);
});
