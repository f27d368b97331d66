import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  applyConfigurationChange,
  type Configuration,
  type ConfigurationChange,
  decodeConfiguration,
  decodeConfigurationChange,
  encodeConfiguration,
  encodeConfigurationChange,
  type MemberChange,
  maxChangeContextBytes,
  type Transition,
} from "../../src/configuration/index.ts";
import { anySteps, buildMembership, createConfiguration, steps } from "./generators.ts";

const transition = fc.constantFrom<Transition>("auto", "implicit", "explicit");

const memberChange: fc.Arbitrary<MemberChange> = fc
  .record({
    type: fc.constantFrom<MemberChange["type"]>(
      "addVoter",
      "addLearner",
      "removeNode",
      "updateNode",
    ),
    nodeId: fc.oneof(fc.nat(9), fc.maxSafeNat()),
    context: fc.option(fc.uint8Array({ maxLength: 40 }), { nil: undefined }),
  })
  .map(({ context, ...rest }) => (context === undefined ? rest : { ...rest, context }));
const changeArbitrary: fc.Arbitrary<ConfigurationChange> = fc.record({
  transition,
  changes: fc.array(memberChange, { maxLength: 8 }),
});

/** Configurations reached by random changes, including joint ones. */
const configurationArbitrary: fc.Arbitrary<Configuration> = fc
  .array(fc.record({ transition, changes: anySteps }), { maxLength: 4 })
  .map((history) =>
    history.reduce((membership, change) => {
      const outcome = applyConfigurationChange(membership, 1, change);
      return outcome.accepted ? outcome.membership : membership;
    }, buildMembership("v1 v2 v3")),
  )
  .map(({ configuration }) => configuration);

describe("round trips", () => {
  it("round-trips storage IDs of 53 bits", async () => {
    await fc.assert(
      fc.property(fc.maxSafeNat(), (storageId) => {
        const configuration = createConfiguration({
          voters: [1, 2, 2 ** 40, 2 ** 41],
          storageIds: { [2 ** 41]: storageId, [2 ** 40]: 0, 1: 7 },
        });
        expect(decodeConfiguration(encodeConfiguration(configuration))).toEqual({
          accepted: true,
          value: configuration,
        });
        const change: ConfigurationChange = {
          transition: "auto",
          changes: [{ type: "updateNode", nodeId: 1, storageId }],
        };
        expect(decodeConfigurationChange(encodeConfigurationChange(change))).toEqual({
          accepted: true,
          value: change,
        });
      }),
    );
  });

  it("round-trips configurations", async () => {
    await fc.assert(
      fc.property(configurationArbitrary, (configuration) => {
        expect(decodeConfiguration(encodeConfiguration(configuration))).toEqual({
          accepted: true,
          value: configuration,
        });
      }),
      { numRuns: 1_000 },
    );
  });

  it("round-trips changes, also from a view into a larger buffer", async () => {
    await fc.assert(
      fc.property(changeArbitrary, fc.nat(9), (change, offset) => {
        const bytes = encodeConfigurationChange(change);
        const around = new Uint8Array(bytes.length + offset + 3).fill(0xee);
        around.set(bytes, offset);
        expect(decodeConfigurationChange(around.subarray(offset, offset + bytes.length))).toEqual({
          accepted: true,
          value: change,
        });
      }),
      { numRuns: 1_000 },
    );
  });

  it("preserves ids up to the largest safe integer", () => {
    const configuration = createConfiguration({
      voters: [1, 2 ** 32 - 1, 2 ** 32, Number.MAX_SAFE_INTEGER],
    });
    expect(decodeConfiguration(encodeConfiguration(configuration))).toEqual({
      accepted: true,
      value: configuration,
    });
  });
});

describe("binary layout", () => {
  it("encodes a configuration to the expected bytes", () => {
    const configuration = createConfiguration({
      voters: [1, 258],
      votersOutgoing: [3],
      learners: [4],
      learnersNext: [3],
      autoLeave: true,
    });
    const id = (low: number, high = 0): number[] => [low, high, 0, 0, 0, 0, 0, 0];
    const expected = [
      1,
      1,
      2,
      0,
      1,
      0,
      1,
      0,
      1,
      0,
      ...id(1),
      ...id(2, 1),
      ...id(3),
      ...id(4),
      ...id(3),
    ];
    expect([...encodeConfiguration(configuration)]).toEqual(expected);
  });

  it("encodes a change to the expected bytes", () => {
    const changes: MemberChange[] = [
      ...steps("l2 r3 u4"),
      { type: "addVoter", nodeId: 5, context: Uint8Array.of(7, 8) },
    ];
    const step = (nodeId: number, type: number, ...context: number[]): number[] => [
      nodeId,
      0,
      0,
      0,
      0,
      0,
      0,
      0,
      type,
      context.length > 0 ? 1 : 0,
      context.length,
      0,
      ...context,
    ];
    const expected = [1, 2, 4, 0, ...step(2, 2), ...step(3, 3), ...step(4, 4), ...step(5, 1, 7, 8)];
    expect([...encodeConfigurationChange({ transition: "explicit", changes })]).toEqual(expected);
  });
});

describe("decoding invalid bytes", () => {
  const configuration = encodeConfiguration(
    createConfiguration({ voters: [1, 2], votersOutgoing: [2, 3], learnersNext: [3] }),
  );
  const change = encodeConfigurationChange({
    transition: "auto",
    changes: [...steps("v1"), { type: "addVoter", nodeId: 2, context: Uint8Array.of(1, 2, 3) }],
  });

  it("rejects a record truncated at any length, or with trailing bytes", () => {
    for (const [bytes, decode] of [
      [configuration, decodeConfiguration] as const,
      [change, decodeConfigurationChange] as const,
    ]) {
      for (let length = 0; length < bytes.length; length++) {
        expect(decode(bytes.subarray(0, length))).toMatchObject({
          accepted: false,
          rejection: { code: "malformed" },
        });
      }
      expect(decode(Uint8Array.of(...bytes, 0))).toMatchObject({
        accepted: false,
        rejection: { code: "malformed" },
      });
    }
  });

  it("rejects an unknown version and suggests an upgrade", () => {
    for (const [bytes, decode] of [
      [configuration, decodeConfiguration] as const,
      [change, decodeConfigurationChange] as const,
    ]) {
      expect(decode(bytes.with(0, 3))).toMatchObject({
        rejection: { code: "unknownVersion", message: expect.stringMatching(/version 3.*upgrade/) },
      });
    }
  });

  it("rejects invalid field values", () => {
    const stepAt = 4;
    for (const [at, value] of [
      [1, 3],
      [stepAt + 7, 0x20],
      [stepAt + 8, 0],
      [stepAt + 8, 5],
      [stepAt + 9, 2],
      [stepAt + 10, 1],
    ] as const) {
      expect(decodeConfigurationChange(change.with(at, value))).toMatchObject({
        accepted: false,
        rejection: { code: "malformed" },
      });
    }
    expect(decodeConfiguration(configuration.with(1, 2))).toMatchObject({
      rejection: { code: "malformed" },
    });
    expect(decodeConfiguration(configuration.with(10 + 7, 0x20))).toMatchObject({
      rejection: { code: "malformed" },
    });
    expect(decodeConfiguration(configuration.with(10, 0))).toMatchObject({
      rejection: { code: "invalid" },
    });
    expect(decodeConfiguration(configuration.with(10, 2))).toMatchObject({
      rejection: { code: "invalid" },
    });
    expect(decodeConfiguration(configuration.with(1, 1))).toMatchObject({
      accepted: true,
      value: { autoLeave: true },
    });
  });

  it("rejects excessive declared lengths before reading the data", () => {
    expect(decodeConfiguration(configuration.with(3, 0xff))).toMatchObject({
      rejection: { message: expect.stringMatching(/longer than 1024/) },
    });
    expect(decodeConfigurationChange(change.with(3, 0xff))).toMatchObject({
      rejection: { message: expect.stringMatching(/exceed the limit of 2048/) },
    });
    const long = new Uint8Array(16 + maxChangeContextBytes + 1);
    long.set(
      encodeConfigurationChange({
        transition: "auto",
        changes: [{ type: "addVoter", nodeId: 1, context: Uint8Array.of(0) }],
      }),
    );
    new DataView(long.buffer).setUint16(14, maxChangeContextBytes + 1, true);
    expect(decodeConfigurationChange(long)).toMatchObject({
      rejection: { message: expect.stringMatching(/4097 bytes/) },
    });
  });

  it("never throws, and re-encodes accepted input to the same bytes", async () => {
    const anyBytes = fc.oneof(
      fc.uint8Array({ maxLength: 60 }),
      fc
        .tuple(fc.constantFrom(configuration, change), fc.nat(60), fc.nat(255))
        .map(([bytes, at, value]) => bytes.with(at % bytes.length, value)),
    );
    await fc.assert(
      fc.property(anyBytes, fc.constantFrom("configuration", "change"), (bytes, kind) => {
        if (kind === "configuration") {
          const outcome = decodeConfiguration(bytes);
          if (outcome.accepted) expect(encodeConfiguration(outcome.value)).toEqual(bytes);
        } else {
          const outcome = decodeConfigurationChange(bytes);
          if (outcome.accepted) expect(encodeConfigurationChange(outcome.value)).toEqual(bytes);
        }
      }),
      { numRuns: 10_000 },
    );
  });
});

describe("encoding invalid values", () => {
  it("throws an error that names the problem", () => {
    expect(() => encodeConfiguration(createConfiguration({ voters: [2, 1] }))).toThrow(/ascending/);
    expect(() => encodeConfigurationChange({ transition: "auto", changes: steps("v-1") })).toThrow(
      /Invalid node id/,
    );
  });
});
