import { keyValueStore } from "@octopii/core";
import { createSimulation } from "@octopii/testing";
import { expect, it } from "vitest";
import {
  foundingMembers,
  type MemberObserver,
  SimulatedMember,
} from "../../src/cluster/simulated-member.js";
import { keepOut } from "../../src/run/core.js";

// Found by seed 1797740281040.
it("keeps whoever is not of the core out of it, though an earlier fault had meant to start it again", () => {
  const world = createSimulation({ seed: 1 });
  const observer = { guarded: (_id, machine) => machine } as MemberObserver;
  const member = new SimulatedMember(
    1,
    world,
    { members: foundingMembers(1) },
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
