import { isDeepStrictEqual } from "node:util";
import type { NodeId } from "@octopii/interfaces";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  applyConfigurationChange,
  type Configuration,
  type ConfigurationChange,
  enterJoint,
  findConfigurationError,
  isJoint,
  leaveJoint,
  listMembers,
  type MemberChange,
  type Membership,
  restoreMembership,
  simpleChange,
  type Transition,
} from "../../src/configuration/index.ts";
import { jointVoteResult } from "../../src/quorum.ts";
import { accepted, anySteps, buildMembership, stepsExceptNode1 } from "./generators.ts";

/** Like `toStrictEqual`, but much faster when the values are equal. */
function expectEqual(actual: unknown, expected: unknown): void {
  if (!isDeepStrictEqual(actual, expected)) expect(actual).toStrictEqual(expected);
}

function applyOneByOne(
  membership: Membership,
  lastIndex: number,
  changes: readonly MemberChange[],
): Membership {
  return changes.reduce(
    (before, step) => accepted(simpleChange(before, lastIndex, [step])),
    membership,
  );
}

type IsIn = (id: NodeId) => boolean;
const hasQuorum = ({ voters, votersOutgoing }: Configuration, isIn: IsIn): boolean =>
  jointVoteResult(voters, votersOutgoing, isIn) === "won";

/** Finds a quorum of `before` that is disjoint from a quorum of `after`, if there is one. */
function findDisjointQuorum(before: Configuration, after: Configuration): NodeId[] | undefined {
  const allIds = [...new Set([...listMembers(before), ...listMembers(after)])];
  for (let group = 0; group < 2 ** allIds.length; group++) {
    const isIn: IsIn = (id) => ((group >> allIds.indexOf(id)) & 1) === 1;
    if (hasQuorum(before, isIn) && hasQuorum(after, (id) => !isIn(id))) return allIds.filter(isIn);
  }
  return undefined;
}

describe("joint consensus", () => {
  it("gives the same result as applying the steps one by one (1,000 cases)", async () => {
    await fc.assert(
      fc.property(
        stepsExceptNode1,
        stepsExceptNode1,
        fc.nat(50),
        fc.boolean(),
        (setup, changes, lastIndex, autoLeave) => {
          const start = applyOneByOne(buildMembership("v1", lastIndex), lastIndex, setup);
          const joint = accepted(enterJoint(start, lastIndex, changes, autoLeave));
          const { votersOutgoing } = joint.configuration;
          expectEqual(
            [votersOutgoing, joint.configuration.autoLeave],
            [start.configuration.voters, autoLeave],
          );
          expectEqual(
            accepted(leaveJoint(joint, lastIndex)),
            applyOneByOne(start, lastIndex, changes),
          );
        },
      ),
      { numRuns: 1_000 },
    );
  });
});

describe("random sequences of changes", () => {
  const change = fc.record({
    transition: fc.constantFrom<Transition>("auto", "implicit", "explicit"),
    changes: anySteps,
  });
  const histories = fc.array(change, { minLength: 1, maxLength: 12 });

  /**
   * Applies the changes and calls `visit` for each transition. If a change is rejected in a joint
   * configuration, leaves that configuration instead.
   */
  function play(
    history: readonly ConfigurationChange[],
    visit: (before: Membership, after: Membership) => void,
  ): void {
    let membership = buildMembership("v1 v2 v3");
    let lastIndex = 1;
    for (const step of history) {
      const outcome = applyConfigurationChange(membership, lastIndex++, step);
      const next = outcome.accepted
        ? outcome
        : isJoint(membership.configuration)
          ? leaveJoint(membership, lastIndex)
          : null;
      if (next === null) continue;
      const after = accepted(next);
      visit(membership, after);
      membership = after;
    }
  }

  it("makes every old quorum overlap every new one (1,000 cases)", async () => {
    let joint = 0;
    await fc.assert(
      fc.property(histories, (history) => {
        play(history, (before, after) => {
          if (isJoint(after.configuration)) joint++;
          expectEqual(findDisjointQuorum(before.configuration, after.configuration), undefined);
        });
      }),
      { numRuns: 1_000 },
    );
    expect(joint).toBeGreaterThan(1_000);
  });

  it("finds disjoint quorums when several voters change without joint consensus", () => {
    const before = buildMembership("v1 v2").configuration;
    expect(findDisjointQuorum(before, { ...before, voters: [2, 3] })).toBeUndefined();
    expect(findDisjointQuorum(before, { ...before, voters: [3, 4] })).toBeDefined();
    expect(
      findDisjointQuorum(buildMembership("v1 v2 v3").configuration, {
        ...before,
        voters: [3, 4, 5],
      }),
    ).toBeDefined();
  });

  it("keeps the membership valid, complete and restorable (1,000 cases)", async () => {
    await fc.assert(
      fc.property(histories, (history) => {
        play(history, (_, { configuration, progress }) => {
          expectEqual(findConfigurationError(configuration), null);
          expectEqual(
            progress.map(({ id }) => id),
            listMembers(configuration),
          );
          const restored = accepted(restoreMembership(configuration, 5));
          expectEqual(restored.configuration, configuration);
          expectEqual(
            restored.progress.map(({ id, isLearner }) => [id, isLearner]),
            progress.map(({ id, isLearner }) => [id, isLearner]),
          );
        });
      }),
      { numRuns: 1_000 },
    );
  });

  it("reports added members without mutating its input (1,000 cases)", async () => {
    await fc.assert(
      fc.property(histories, (history) => {
        let membership = buildMembership("v1 v2 v3");
        for (const step of history) {
          const copy = structuredClone(membership);
          const outcome = applyConfigurationChange(membership, 7, step);
          expectEqual(membership, copy);
          if (!outcome.accepted) continue;
          const old = membership.progress.map(({ id }) => id);
          const now = outcome.membership.progress.map(({ id }) => id);
          const isRemoved = (id: number): boolean =>
            step.changes.some(({ type, nodeId }) => type === "removeNode" && nodeId === id);
          // An old member gets fresh progress only if the change has removed it first.
          expectEqual(
            outcome.added,
            now.filter((id) => !old.includes(id) || (isRemoved(id) && outcome.added.includes(id))),
          );
          membership = outcome.membership;
        }
      }),
      { numRuns: 1_000 },
    );
  });
});
