import { keyValueStore } from "@octopii/core";
import { createSimulation } from "@octopii/testing";
import { expect, it } from "vitest";
import {
  createInitialMembers,
  type MemberObserver,
  SimulatedMember,
} from "../../src/cluster/simulated-member.ts";
import { keepOut } from "../../src/run/liveness-core.ts";

// Found by seeds 1797740281040 and 3587281765.
it.each(["dead", "paused"] as const)("blocks the restart of a node that must be %s", (how) => {
  const world = createSimulation({ seed: 1 });
  const observer = { guarded: (_id, machine) => machine } as MemberObserver;
  const member = new SimulatedMember(
    1,
    world,
    { members: createInitialMembers(1) },
    keyValueStore,
    observer,
  );
  if (how === "paused") member.kill();
  const release = keepOut(world, member, how);
  member.start();
  expect(member.process.state).toBe("dead");
  release();
  member.start();
  expect(member.process.state).toBe("running");
});
