import type { StateMachine } from "@octopii/core";
import { describe, expect, it } from "vitest";
import { createPlan } from "../../../../../tools/sim/run-cluster.ts";
import { simulate } from "../../src/index.ts";
import { faultKinds } from "../../src/plan/kinds.ts";
import type { ClusterPlan } from "../../src/plan/plan.ts";
import { Account, bankWorkload } from "./bank.ts";

const seeds = Array.from({ length: 60 }, (_, i) => i + 1);
const plans = (plan: Partial<ClusterPlan>): ClusterPlan[] =>
  seeds.map((seed) => createPlan({ seed, plan }));
const leaseSkew = (share: number): number => (share / 2) * 1_000_000;

describe("plan overrides", () => {
  it("accepts a resolved plan as overrides, as shrinking requires", () => {
    for (let maxClockSkew = 11_000; maxClockSkew <= 250_000; maxClockSkew += 100) {
      const plan = createPlan({ seed: 52, plan: { maxClockSkew, tuning: { leaseReads: true } } });
      expect(createPlan({ seed: 52, plan }).maxClockSkew).toBe(maxClockSkew);
    }
  });

  it("applies an overridden limit to every node unless mixed is set", () => {
    expect(plans({}).some(({ mixed }) => mixed)).toBe(true);
    expect(plans({ tuning: { maxAppendBytes: 4_096 } }).some(({ mixed }) => mixed)).toBe(false);
    expect(
      plans({ tuning: { maxAppendBytes: 4_096 }, mixed: true }).every(({ mixed }) => mixed),
    ).toBe(true);
  });

  it("leaves other values unchanged, including other tuning options", () => {
    for (const seed of seeds) {
      const drawn = createPlan({ seed });
      expect(createPlan({ seed, plan: { tuning: { snapshotThreshold: 7 }, keys: 9 } })).toEqual({
        ...drawn,
        keys: 9,
        tuning: { ...drawn.tuning, snapshotThreshold: 7 },
      });
      expect(createPlan({ seed, plan: drawn })).toEqual(drawn);
    }
  });

  it("adjusts drawn clocks, leases, learners and ticks to fit the overrides", () => {
    const { length } = seeds;
    const clocksFit = ({ maxClockSkew, tuning }: ClusterPlan): boolean =>
      tuning.leaseReads !== true || maxClockSkew <= leaseSkew(tuning.maxClockDrift ?? 0);
    for (const plan of [
      { tuning: { leaseReads: true } },
      { maxClockSkew: 200_000 },
      { maxClockSkew: 200_000, tuning: { leaseReads: true } },
    ])
      expect(plans(plan).filter(clocksFit)).toHaveLength(length);
    expect(plans({ spares: 0 }).filter(({ learners }) => learners === 0)).toHaveLength(length);
    expect(plans({ learners: 5 }).filter(({ spares }) => spares >= 5)).toHaveLength(length);
    expect(
      plans({ tuning: { electionTicks: 2 } }).filter(({ tuning }) => tuning.heartbeatTicks === 1),
    ).toHaveLength(length);
    expect(
      plans({ tuning: { heartbeatTicks: 7 } }).filter(
        ({ tuning }) => (tuning.electionTicks ?? 0) >= 14,
      ),
    ).toHaveLength(length);
  });

  it.each<[unknown, RegExp]>([
    [
      { nodes: 2.5, lossPerMillion: -1, mixed: "yes" },
      /nodes must be .* 1 to 9, not 2.5; lossPerMillion must be .*; mixed must be true or false/,
    ],
    [{ snapshotThreshold: 3 }, /plan\.snapshotThreshold is not an option/],
    [{ tuning: { snapshots: 3 } }, /plan\.tuning\.snapshots is not an option/],
    [
      { faults: ["flood"], changes: ["mind"] },
      /faults has the unknown kind flood; changes has the unknown kind mind/,
    ],
    [{ spares: 1, learners: 2 }, /spares must be at least learners \(2\), not 1/],
    [
      { maxClockSkew: 200_000, tuning: { leaseReads: true, maxClockDrift: 0.1 } },
      /maxClockSkew must be at most 50000 .*, not 200000/,
    ],
  ])("rejects invalid overrides: %j", (plan, words) => {
    expect(() => createPlan({ seed: 1, plan: plan as Partial<ClusterPlan> })).toThrow(words);
  });

  it("rejects tuning that the nodes reject", async () => {
    const options = {
      seed: 1,
      stateMachine: () => new Account(),
      workload: bankWorkload,
      plan: { tuning: { tickMs: -1 } },
    };
    await expect(simulate(options)).rejects.toThrow(/Invalid simulation options: .*tickMs/);
  });

  it("takes no snapshots of a state machine without snapshot support", async () => {
    const stateMachine = (): StateMachine => {
      const account = new Account();
      return { apply: (command) => account.apply(command), query: () => account.query() };
    };
    for (let seed = 1; seed <= 5; seed++) {
      const { failure } = await simulate({
        seed,
        stateMachine,
        workload: bankWorkload,
        operations: 20,
      });
      expect(failure).toBeNull();
    }
  });
});

describe("simulate options", () => {
  const options = {
    seed: 1,
    nodes: 1,
    operations: 1,
    stateMachine: () => new Account(),
    workload: bankWorkload,
  };

  it("keeps requested membership changes in every seed", () => {
    for (const { changes } of plans({ changes: ["voter", "remove"] }))
      expect(changes).toEqual(["voter", "remove"]);
  });

  it("disables packet loss and clock drift when there are no faults", () => {
    for (const plan of [
      ...plans({ faults: [] }),
      ...seeds.map((seed) => createPlan({ seed, profile: "no-faults" })),
    ])
      expect(plan).toMatchObject({ lossPerMillion: 0, duplicatePerMillion: 0, maxClockSkew: 0 });
    expect(createPlan({ seed: 1, plan: { faults: [], lossPerMillion: 5 } }).lossPerMillion).toBe(5);
  });

  it("mixes data loss seeds and membership change seeds when all faults are given", async () => {
    const results = await Promise.all(
      seeds.slice(0, 12).map((seed) => simulate({ ...options, seed, faults: faultKinds })),
    );
    expect(results.flatMap(({ plan }) => [...plan.faults, ...plan.changes])).toEqual(
      expect.arrayContaining(["wipedDisk", "voter"]),
    );
  });

  it.each<[object, RegExp]>([
    [{ fault: [], profile: "no-faults" }, /fault is not an option; profile is not an option/],
    [
      { workload: undefined, stateMachine: new Account() },
      /stateMachine must be a function, not an object; workload must be/,
    ],
    [{ workload: { model: {} } }, /workload.next must .* workload.model.step must/],
    [
      { workload: { ...bankWorkload, getInputWriteId: () => "x" } },
      /both getInputWriteId and getCommandWriteId/,
    ],
  ])("rejects invalid options: %j", async (wrong, words) => {
    await expect(simulate({ ...options, ...wrong })).rejects.toMatchObject({
      name: "RangeError",
      message: expect.stringMatching(words),
    });
  });
});
