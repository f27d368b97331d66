import { describe, expect, it } from "vitest";
import {
  applyConfigurationChange,
  emptyMembership,
  enterJoint,
  leaveJoint,
  leaveJointChange,
  type MemberChange,
  type Membership,
  maxConfigurationMembers,
  restoreMembership,
  simpleChange,
} from "../../src/configuration/index.ts";
import {
  accepted,
  buildMembership,
  createConfiguration,
  expectRejection,
  steps,
} from "./generators.ts";

describe("simple changes", () => {
  it("adds, promotes, demotes and removes one member at a time", () => {
    expect(buildMembership("v1 v2 l3").configuration).toEqual(
      createConfiguration({ voters: [1, 2], learners: [3] }),
    );
    expect(buildMembership("v1 v2 l3 v3").configuration).toEqual(
      createConfiguration({ voters: [1, 2, 3] }),
    );
    expect(buildMembership("v1 v2 l2").configuration).toEqual(
      createConfiguration({ voters: [1], learners: [2] }),
    );
    expect(buildMembership("v1 v2 r2").configuration).toEqual(createConfiguration({ voters: [1] }));
  });

  it("keeps ids in numeric order", () => {
    expect(buildMembership("v10 v9 v100 v2").configuration.voters).toEqual([2, 9, 10, 100]);
  });

  it("starts a new member at the last index and keeps the progress of the others", () => {
    const before = buildMembership("v1 v2", 4);
    const outcome = simpleChange(before, 9, steps("l3"));
    expect(outcome).toMatchObject({ added: [3] });
    const after = accepted(outcome);
    expect(after.progress[2]).toEqual({ id: 3, matchIndex: 0, nextIndex: 9, isLearner: true });
    expect(after.progress[0]).toBe(before.progress[0]);
    expect(accepted(simpleChange(emptyMembership, 0, steps("v1"))).progress[0]?.nextIndex).toBe(1);
  });

  it("resets the progress of a member that is removed and added again", () => {
    const outcome = simpleChange(buildMembership("v1 v2", 4), 9, steps("r2 v2"));
    expect(outcome).toMatchObject({ added: [2] });
    expect(accepted(outcome).progress[1]?.nextIndex).toBe(9);
  });

  it("keeps progress through demotion and promotion", () => {
    const outcome = simpleChange(buildMembership("v1 v2", 4), 9, steps("l2"));
    expect(outcome).toMatchObject({ added: [] });
    expect(accepted(outcome).progress[1]).toEqual({
      id: 2,
      matchIndex: 0,
      nextIndex: 4,
      isLearner: true,
    });
  });

  it("rejects adding or removing more than one voter", () => {
    for (const change of ["v3 v4", "r1 v3", "l1 v3", "r1 r2 v3"])
      expectRejection(simpleChange(buildMembership("v1 v2"), 1, steps(change)), "jointRequired");
    const outcome = simpleChange(buildMembership("v1 v2"), 1, steps("r1 v3"));
    expect(outcome).toMatchObject({
      rejection: { message: expect.stringContaining("change 2 voters") },
    });
  });

  it("rejects removing all voters", () => {
    for (const change of ["r1", "l1"])
      expectRejection(simpleChange(buildMembership("v1 l2"), 1, steps(change)), "noVotersLeft");
    expectRejection(simpleChange(emptyMembership, 1, steps("l1")), "noVotersLeft");
  });

  it("ignores steps with node id 0", () => {
    expect(
      accepted(simpleChange(buildMembership("v1"), 1, steps("r0 v0 l0"))).configuration,
    ).toEqual(createConfiguration({ voters: [1] }));
  });
});

describe("joint changes", () => {
  const joint = (): Membership =>
    accepted(enterJoint(buildMembership("v1 v2 v3"), 5, steps("v4 l2 r3"), true));

  it("keeps the old voters as the outgoing half", () => {
    expect(joint().configuration).toEqual(
      createConfiguration({
        voters: [1, 4],
        votersOutgoing: [1, 2, 3],
        learnersNext: [2],
        autoLeave: true,
      }),
    );
  });

  it("treats outgoing voters as voters", () => {
    expect(joint().progress.map(({ id, isLearner }) => [id, isLearner])).toEqual([
      [1, false],
      [2, false],
      [3, false],
      [4, false],
    ]);
  });

  it("completes demotions and removals on leaving the joint configuration", () => {
    const outcome = leaveJoint(joint(), 7);
    expect(outcome).toMatchObject({ added: [] });
    expect(accepted(outcome).configuration).toEqual(
      createConfiguration({ voters: [1, 4], learners: [2] }),
    );
    expect(accepted(outcome).progress.map(({ id, isLearner }) => [id, isLearner])).toEqual([
      [1, false],
      [2, true],
      [4, false],
    ]);
  });

  it("keeps a voter that one change removes or demotes and then adds again", () => {
    const back = accepted(enterJoint(buildMembership("v1 v2 v3"), 5, steps("r2 v2 l3 v3"), false));
    expect(back.configuration).toEqual(
      createConfiguration({ voters: [1, 2, 3], votersOutgoing: [1, 2, 3] }),
    );
  });

  it("rejects a change that the current configuration does not allow", () => {
    expectRejection(enterJoint(joint(), 5, steps("v9"), false), "alreadyJoint");
    expectRejection(simpleChange(joint(), 5, steps("l9")), "alreadyJoint");
    expectRejection(leaveJoint(buildMembership("v1"), 5), "notJoint");
    expectRejection(leaveJoint(emptyMembership, 5), "notJoint");
    expectRejection(enterJoint(emptyMembership, 5, steps("v1"), false), "noVotersYet");
    expectRejection(enterJoint(buildMembership("v1 v2"), 5, steps("r1 l2"), false), "noVotersLeft");
  });
});

describe("transitions", () => {
  const start = (): Membership => buildMembership("v1 v2 v3");

  it("uses a simple change for one auto step, and joint consensus for several", () => {
    const single = accepted(
      applyConfigurationChange(start(), 5, { transition: "auto", changes: steps("v4") }),
    );
    expect(single.configuration).toEqual(createConfiguration({ voters: [1, 2, 3, 4] }));
    const double = accepted(
      applyConfigurationChange(start(), 5, { transition: "auto", changes: steps("v4 v5") }),
    );
    expect(double.configuration).toMatchObject({ votersOutgoing: [1, 2, 3], autoLeave: true });
  });

  it("enters joint consensus on request, with autoLeave only if implicit", () => {
    const implicit = accepted(
      applyConfigurationChange(start(), 5, { transition: "implicit", changes: steps("v4") }),
    );
    expect(implicit.configuration).toMatchObject({ votersOutgoing: [1, 2, 3], autoLeave: true });
    const explicit = accepted(
      applyConfigurationChange(start(), 5, { transition: "explicit", changes: steps("v4") }),
    );
    expect(explicit.configuration).toMatchObject({ votersOutgoing: [1, 2, 3], autoLeave: false });
    expect(accepted(applyConfigurationChange(explicit, 6, leaveJointChange)).configuration).toEqual(
      createConfiguration({ voters: [1, 2, 3, 4] }),
    );
    expectRejection(applyConfigurationChange(start(), 5, leaveJointChange), "notJoint");
  });
});

describe("limits and invalid input", () => {
  const learners = (count: number): MemberChange[] =>
    Array.from(
      { length: count },
      (_, at): MemberChange => ({ type: "addLearner", nodeId: 100 + at }),
    );

  it("accepts members up to the limit and rejects more", () => {
    const full = accepted(
      simpleChange(buildMembership("v1"), 1, learners(maxConfigurationMembers - 1)),
    );
    expect(full.progress).toHaveLength(maxConfigurationMembers);
    expectRejection(simpleChange(full, 1, steps("l2")), "tooLarge");
    expectRejection(simpleChange(full, 1, steps("v2")), "tooLarge");
  });

  it("rejects invalid node ids", () => {
    for (const nodeId of [-1, 1.5, Number.NaN, 2 ** 53]) {
      expectRejection(
        applyConfigurationChange(buildMembership("v1"), 1, {
          transition: "auto",
          changes: [{ type: "addLearner", nodeId }],
        }),
        "invalid",
      );
    }
  });

  it("throws on an invalid last index", () => {
    expect(() => simpleChange(emptyMembership, Number.NaN, steps("v1"))).toThrow(/last index NaN/);
  });

  it("restores a valid configuration and rejects an invalid one", () => {
    const configuration = createConfiguration({
      voters: [1, 4],
      votersOutgoing: [1, 2, 3],
      learnersNext: [2],
      learners: [9],
    });
    const outcome = restoreMembership(configuration, 12);
    expect(outcome).toMatchObject({
      added: [1, 2, 3, 4, 9],
      membership: { configuration },
    });
    expect(accepted(outcome).progress[4]).toEqual({
      id: 9,
      matchIndex: 0,
      nextIndex: 12,
      isLearner: true,
    });
    expectRejection(restoreMembership(createConfiguration({ learners: [1] }), 12), "invalid");
  });
});
