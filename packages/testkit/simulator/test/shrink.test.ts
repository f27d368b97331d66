import { describe, expect, it } from "vitest";
import { drawPlan } from "../src/plan/draw.ts";
import type { ClusterPlan } from "../src/plan/plan.ts";
import { swarmProfile } from "../src/plan/profile.ts";
import { type Attempt, shrink } from "../src/plan/shrink.ts";

const drawn = drawPlan(1, swarmProfile, {
  nodes: 5,
  operations: 200,
  clients: 4,
  remoteClients: 0,
  keys: 5,
});
const last = { faults: 40, changes: 20, operations: 200 };
const limits = { attempts: 2_000, isOver: () => false };

const has = (numbers: readonly number[] | null, number: number): boolean =>
  numbers?.includes(number) ?? true;

/** Fails if faults 7 and 23 and operation 9 are kept. On a single node, a different check fails. */
const attempt: Attempt = async (plan: ClusterPlan) => {
  const { keep, operations, nodes } = plan;
  const isHit =
    has(keep.faults, 7) && has(keep.faults, 23) && has(keep.operations, 9) && operations >= 9;
  const oracle = nodes === 1 ? "another" : "commit";
  return {
    failure: isHit ? { oracle, message: oracle } : null,
    last,
    faults: {},
    changes: {},
    events: 0,
  };
};

describe("shrink", () => {
  it("keeps only the steps that the failure needs", async () => {
    const shrunk = await shrink(drawn, { oracle: "commit", message: "" }, attempt, limits);
    expect(shrunk?.plan).toMatchObject({
      nodes: 3,
      clients: 1,
      keys: 1,
      keep: { faults: [7, 23], changes: [], operations: [9] },
    });
    expect(shrunk?.plan.operations).toBeLessThan(25);
    expect(shrunk?.check.failure?.oracle).toBe("commit");
  });

  it("returns null if the failure does not reproduce, and respects the attempt limit", async () => {
    expect(await shrink(drawn, { oracle: "another", message: "" }, attempt, limits)).toBeNull();
    const few = await shrink(drawn, { oracle: "commit", message: "" }, attempt, {
      ...limits,
      attempts: 10,
    });
    expect(few?.attempts).toBe(10);
  });
});
