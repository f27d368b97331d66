import * as fc from "fast-check";
import { expect } from "vitest";
import {
  type ConfigChangeErrorCode,
  type Configuration,
  emptyMembership,
  type MemberChange,
  type Membership,
  type MembershipOutcome,
  simpleChange,
} from "../../src/configuration/index.ts";

const letters = { v: "addVoter", l: "addLearner", r: "removeNode", u: "updateNode" } as const;

/** Parses the notation `v1 l2 r3 u4`: add voter 1, add learner 2, remove node 3, update node 4. */
export function steps(notation: string): MemberChange[] {
  return notation
    .split(" ")
    .filter((word) => word !== "")
    .map((word) => {
      const type = letters[word[0] as keyof typeof letters];
      return { type, nodeId: Number(word.slice(1)) };
    });
}

/** Creates a configuration. Omitted fields are empty. */
export function createConfiguration(parts: Partial<Configuration>): Configuration {
  return {
    voters: [],
    votersOutgoing: [],
    learners: [],
    learnersNext: [],
    autoLeave: false,
    ...parts,
  };
}

export function accepted(outcome: MembershipOutcome): Membership {
  if (!outcome.accepted) throw new Error(`change rejected: ${outcome.rejection.message}`);
  return outcome.membership;
}

export function expectRejection(outcome: MembershipOutcome, code: ConfigChangeErrorCode): void {
  expect(outcome).toMatchObject({
    accepted: false,
    rejection: { code, message: expect.stringMatching(/\w/) },
  });
}

/** Builds a membership by applying the steps one at a time to an empty one. */
export function buildMembership(notation: string, lastIndex = 0): Membership {
  return steps(notation).reduce(
    (membership, step) => accepted(simpleChange(membership, lastIndex, [step])),
    emptyMembership,
  );
}

const stepOn = (lowestId: number): fc.Arbitrary<MemberChange> =>
  fc.record({
    type: fc.constantFrom<MemberChange["type"]>(
      "addVoter",
      "addLearner",
      "removeNode",
      "updateNode",
    ),
    nodeId: fc.integer({ min: lowestId, max: 6 }),
  });

/** Steps that never touch node 1. If it is a voter, they cannot leave the group without voters. */
export const stepsExceptNode1: fc.Arbitrary<MemberChange[]> = fc.array(stepOn(2), {
  maxLength: 8,
});

export const anySteps: fc.Arbitrary<MemberChange[]> = fc.array(stepOn(1), { maxLength: 8 });
