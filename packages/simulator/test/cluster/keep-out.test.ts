import { keyValueStore } from "@octopii/core";
import { createSimulation } from "@octopii/testing";
import { expect, it } from "vitest";
import {
  createInitialMembers,
  type MemberObserver,
  SimulatedMember,
} from "../../src/cluster/simulated-member.js";
import { keepOut } from "../../src/run/liveness-core.js";

// Found by seed 1797740281040.
it("keeps a node outside the core down despite a scheduled restart", () => {
  const world = createSimulation({ seed: 1 });
  const observer = { guarded: (_id, machine) => machine } as MemberObserver;
  const member = new SimulatedMember(
    1,
    world,
    { members: createInitialMembers(1) },
    keyValueStore,
    observer,
  );
  const release = keepOut(world, member, "dead");
  member.start();
  expect(member.process.state).toBe("dead");
  release();
  member.start();
  expect(member.process.state).toBe("running");
});
