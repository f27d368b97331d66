import { describe, expect, it } from "vitest";
import {
  type Configuration,
  emptyConfiguration,
  findChangeError,
  findConfigurationError,
  isJoint,
  listMembers,
  type MemberChangeType,
  maxChangeContextBytes,
  maxConfigurationChanges,
  maxConfigurationMembers,
  type Transition,
} from "../../src/configuration/index.ts";
import { createConfiguration, steps } from "./generators.ts";

describe("a valid configuration", () => {
  it.each<Partial<Configuration>>([
    {},
    { voters: [1] },
    { voters: [1, 2], learners: [3, 4] },
    { voters: [1], votersOutgoing: [1], autoLeave: true },
    { voters: [3], votersOutgoing: [1, 2], learnersNext: [1, 2], learners: [4] },
  ])("accepts %j", (parts) => {
    expect(findConfigurationError(createConfiguration(parts))).toBeNull();
  });

  it("lists each member once, in order", () => {
    const configuration = createConfiguration({
      voters: [3, 10],
      votersOutgoing: [2, 3],
      learnersNext: [2],
      learners: [1],
    });
    expect(listMembers(configuration)).toEqual([1, 2, 3, 10]);
    expect(isJoint(configuration)).toBe(true);
    expect(isJoint(emptyConfiguration)).toBe(false);
  });
});

describe("an invalid configuration", () => {
  it.each<[Partial<Configuration>, string, RegExp]>([
    [{ voters: [2, 1] }, "invalid", /ascending/],
    [{ voters: [1, 1] }, "invalid", /without duplicates/],
    [{ voters: [0] }, "invalid", /0 in voters/],
    [{ voters: [1.5] }, "invalid", /safe integers/],
    [{ voters: [1], learners: [1] }, "invalid", /both voters and learners/],
    [
      { voters: [1], votersOutgoing: [2], learners: [2] },
      "invalid",
      /both learners and outgoing voters/,
    ],
    [{ voters: [1], votersOutgoing: [1], learnersNext: [1] }, "invalid", /incoming voters/],
    [{ voters: [1], votersOutgoing: [1], learnersNext: [2] }, "invalid", /not outgoing voters/],
    [{ voters: [1], learnersNext: [2] }, "invalid", /not outgoing voters/],
    [{ votersOutgoing: [1] }, "invalid", /must have at least one voter/],
    [{ learners: [1] }, "invalid", /must have at least one voter/],
    [{ voters: [1], autoLeave: true }, "invalid", /autoLeave requires a joint/],
  ])("rejects %j as %s", (parts, code, message) => {
    expect(findConfigurationError(createConfiguration(parts))).toMatchObject({
      code,
      message: expect.stringMatching(message),
    });
  });

  it("rejects too many members, in one list or in total", () => {
    const range = (from: number, count: number): number[] =>
      Array.from({ length: count }, (_, at) => from + at);
    const half = maxConfigurationMembers / 2;
    expect(
      findConfigurationError(createConfiguration({ voters: range(1, maxConfigurationMembers) })),
    ).toBeNull();
    expect(
      findConfigurationError(
        createConfiguration({ voters: range(1, half), learners: range(half + 1, half) }),
      ),
    ).toBeNull();
    for (const parts of [
      { voters: range(1, maxConfigurationMembers + 1) },
      { voters: range(1, half), learners: range(half + 1, half + 1) },
    ]) {
      expect(findConfigurationError(createConfiguration(parts))).toMatchObject({
        code: "tooLarge",
      });
    }
  });
});

describe("findChangeError", () => {
  it("accepts a change up to the limits", () => {
    const context = new Uint8Array(maxChangeContextBytes);
    expect(
      findChangeError({
        transition: "auto",
        changes: [{ type: "addVoter", nodeId: 1, context }],
      }),
    ).toBeNull();
    const changes = Array.from({ length: maxConfigurationChanges }, () => steps("v1")).flat();
    expect(findChangeError({ transition: "explicit", changes })).toBeNull();
    expect(
      findChangeError({ transition: "explicit", changes: [...changes, ...changes] }),
    ).toMatchObject({
      code: "tooLarge",
    });
  });

  it("rejects a malformed change", () => {
    const context = new Uint8Array(maxChangeContextBytes + 1);
    const check = (
      type: string,
      nodeId: number,
      transition = "auto",
      bytes?: Uint8Array,
    ): unknown =>
      findChangeError({
        transition: transition as Transition,
        changes: [
          {
            type: type as MemberChangeType,
            nodeId,
            ...(bytes === undefined ? {} : { context: bytes }),
          },
        ],
      });
    expect(check("addVoter", 1, "auto", context)).toMatchObject({
      code: "tooLarge",
      message: expect.stringContaining("of node 1"),
    });
    expect(check("addVoter", -1)).toMatchObject({ code: "invalid" });
    expect(check("addObserver", 1)).toMatchObject({ code: "invalid" });
    expect(check("addVoter", 1, "sometimes")).toMatchObject({ code: "invalid" });
  });
});
