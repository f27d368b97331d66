import type { StateMachine } from "@octopii/core";
import { describe, expect, it } from "vitest";
import { type ClusterPlan, faultKinds, planOf, simulate } from "../../src/index.js";
import { Account, bankWorkload } from "./bank.js";

const seeds = Array.from({ length: 60 }, (_, i) => i + 1);
const plans = (plan: Partial<ClusterPlan>): ClusterPlan[] =>
  seeds.map((seed) => planOf({ seed, plan }));
const leaseSkew = (share: number): number => (share / 2) * 1_000_000;

describe("a plan that is given in part", () => {
  it("can be given again as it was settled, as shrinking does", () => {
    for (let maxClockSkew = 11_000; maxClockSkew <= 250_000; maxClockSkew += 100) {
      const plan = planOf({ seed: 52, plan: { maxClockSkew, tuning: { leaseReads: true } } });
      expect(planOf({ seed: 52, plan }).maxClockSkew).toBe(maxClockSkew);
    }
  });

  it("gives every node a limit that it names, unless it asks for mixed options too", () => {
    expect(plans({}).some(({ mixed }) => mixed)).toBe(true);
    expect(plans({ tuning: { maxAppendBytes: 4_096 } }).some(({ mixed }) => mixed)).toBe(false);
    expect(
      plans({ tuning: { maxAppendBytes: 4_096 }, mixed: true }).every(({ mixed }) => mixed),
    ).toBe(true);
  });

  it("leaves the rest as it was drawn, single options included", () => {
    for (const seed of seeds) {
      const drawn = planOf({ seed });
      expect(planOf({ seed, plan: { tuning: { snapshotEntries: 7 }, keys: 9 } })).toEqual({
        ...drawn,
        keys: 9,
        tuning: { ...drawn.tuning, snapshotEntries: 7 },
      });
      expect(planOf({ seed, plan: drawn })).toEqual(drawn);
    }
  });

  it("has what was drawn give way: clocks to leases, leases to clocks, learners to spares, heartbeats to elections", () => {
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
    [{ snapshotEntries: 3 }, /there is no snapshotEntries in a plan/],
    [{ tuning: { snapshots: 3 } }, /there is no snapshots in the tuning/],
    [{ faults: ["flood"], changes: ["mind"] }, /there is no fault flood; there is no change mind/],
    [{ spares: 1, learners: 2 }, /2 learners need as many spares, not 1/],
    [
      { maxClockSkew: 200_000, tuning: { leaseReads: true, maxClockDrift: 0.1 } },
      /a maxClockSkew of 50000 at most, not 200000/,
    ],
  ])("is refused where it makes no sense: %j", (plan, words) => {
    expect(() => planOf({ seed: 1, plan: plan as Partial<ClusterPlan> })).toThrow(words);
  });

  it("is refused where the nodes refuse it", async () => {
    const options = {
      seed: 1,
      stateMachine: () => new Account(),
      workload: bankWorkload,
      plan: { tuning: { tickMs: -1 } },
    };
    await expect(simulate(options)).rejects.toThrow(/This cannot be simulated: .*tickMs/);
  });

  it("takes no snapshots of a state machine that has none", { timeout: 60_000 }, async () => {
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

describe("what is asked for", () => {
  const options = {
    seed: 1,
    nodes: 1,
    operations: 1,
    stateMachine: () => new Account(),
    workload: bankWorkload,
  };

  it("is done in every seed, if it is changes of the membership", () => {
    for (const { changes } of plans({ changes: ["voter", "remove"] }))
      expect(changes).toEqual(["voter", "remove"]);
  });

  it("leaves packets and clocks alone, if it is no faults", () => {
    for (const plan of [
      ...plans({ faults: [] }),
      ...seeds.map((seed) => planOf({ seed, profile: "calm" })),
    ])
      expect(plan).toMatchObject({ lossPerMillion: 0, duplicatePerMillion: 0, maxClockSkew: 0 });
    expect(planOf({ seed: 1, plan: { faults: [], lossPerMillion: 5 } }).lossPerMillion).toBe(5);
  });

  it("has lost disks in some seeds and new voters in others, if it is all faults", async () => {
    const results = await Promise.all(
      seeds.slice(0, 12).map((seed) => simulate({ ...options, seed, faults: faultKinds })),
    );
    expect(results.flatMap(({ plan }) => [...plan.faults, ...plan.changes])).toEqual(
      expect.arrayContaining(["wipedDisk", "voter"]),
    );
  });

  it.each<[object, RegExp]>([
    [{ fault: [], profile: "calm" }, /no fault in the options; there is no profile in/],
    [
      { workload: undefined, stateMachine: new Account() },
      /stateMachine must be of type function, not object; workload must be/,
    ],
    [{ workload: { model: {} } }, /workload.next must .* workload.model.step must/],
    [
      { workload: { ...bankWorkload, markOfInput: () => "x" } },
      /both markOfInput and markOfCommand/,
    ],
  ])("is refused where it makes no sense: %j", async (wrong, words) => {
    await expect(simulate({ ...options, ...wrong })).rejects.toMatchObject({
      name: "RangeError",
      message: expect.stringMatching(words),
    });
  });
});
