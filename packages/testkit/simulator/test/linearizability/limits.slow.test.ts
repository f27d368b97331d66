import { describe, expect, it } from "vitest";
import {
  appendMapModel,
  checkLinearizability,
  type Model,
  partitionBy,
  registerModel,
} from "../../src/linearizability/index.ts";
import { seeded } from "./seeded.ts";
import { appendHistory, registerHistory } from "./workloads.ts";

// Measured in steps, not seconds, so that the results do not depend on the machine.
describe("cost of a check", () => {
  it.each([1, 2, 3])(
    "stays small for 2,000 operations of ten clients on one key, seed %i",
    (seed) => {
      const history = registerHistory(seeded(seed), {
        operations: 2_000,
        clients: 10,
        unknownPercent: 0,
      });
      const result = checkLinearizability(registerModel(), history);
      expect(result.verdict).toBe("linearizable");
      expect(result.steps).toBeLessThan(500_000);
    },
  );

  it.each([1, 2, 3])(
    "stays small for 2,000 operations that end in a violation, seed %i",
    (seed) => {
      const history = registerHistory(seeded(seed), {
        operations: 2_000,
        clients: 10,
        unknownPercent: 0,
      });
      const end = Math.max(...history.map((operation) => operation.return)) + 1;
      const bad = {
        client: 99,
        input: { kind: "read" },
        output: { kind: "read", value: "never written" },
        call: end,
        return: end + 1,
      } as const;
      const result = checkLinearizability(registerModel(), [...history, bad]);
      expect(result).toMatchObject({ verdict: "violation", stuckAt: bad });
      expect(result.steps).toBeLessThan(2_000_000);
    },
  );

  it("stays small with unknown outcomes and long values", () => {
    const history = appendHistory(seeded(7), { operations: 2_000, clients: 5, unknownPercent: 1 }, [
      "a",
    ]);
    expect(checkLinearizability(appendMapModel(), history)).toMatchObject({
      verdict: "linearizable",
    });
  });

  it("does not exhaust the stack on 50,000 operations", () => {
    const history = registerHistory(seeded(5), {
      operations: 50_000,
      clients: 2,
      unknownPercent: 0,
    });
    expect(checkLinearizability(registerModel(), history).verdict).toBe("linearizable");
  });

  it("does not grow exponentially with unknown writes that are never read", () => {
    const lost = (client: number) => ({
      client,
      input: { kind: "write", value: client } as const,
      output: undefined,
      call: 0,
      return: Infinity,
    });
    const reads = Array.from({ length: 40 }, (_, turn) => ({
      client: 0,
      input: { kind: "read" } as const,
      output: { kind: "read", value: turn === 39 ? "never written" : null } as const,
      call: 2 * turn,
      return: 2 * turn + 1,
    }));
    const { simplify: _, ...model } = registerModel();
    const result = checkLinearizability(model, [
      ...reads,
      ...Array.from({ length: 40 }, (_, index) => lost(index + 1)),
    ]);
    expect(result.verdict).toBe("violation");
    expect(result.steps).toBeLessThan(50_000);
  });
});

describe("limits of a check", () => {
  it("counts cache comparisons towards the step limit", () => {
    const step = (sum: number, input: number, output: number | undefined) =>
      input > 0 ? sum + 1 : output === sum ? sum : null;
    const adds = Array.from({ length: 18 }, (_, at) => ({
      client: at,
      input: at + 1,
      output: undefined,
      call: at,
      return: Infinity,
    }));
    const read = { client: 99, input: 0, output: 19, call: 100, return: 101 };
    let modelSteps = 0;
    const counted: typeof step = (...all) => {
      modelSteps++;
      return step(...all);
    };
    const model = { name: "counter", init: () => 0, step: counted };
    const result = checkLinearizability(model, [...adds, read], { maxStepsPerPartition: 200_000 });
    expect(result.verdict).toBe("unknown");
    expect(modelSteps).toBeLessThan(100_000);
  });

  const history = registerHistory(seeded(3), { operations: 500, clients: 8, unknownPercent: 0 });

  it("returns unknown and names the partitions that ran out of steps", () => {
    const result = checkLinearizability(
      appendMapModel(),
      appendHistory(seeded(1), { operations: 90, clients: 2, unknownPercent: 0 }, ["a", "b"]),
      {
        maxStepsPerPartition: 10,
      },
    );
    expect(result).toMatchObject({ verdict: "unknown", partitions: 2, steps: 20 });
    expect(result.verdict === "unknown" && [...result.unknownPartitions].sort()).toEqual([
      "a",
      "b",
    ]);
  });

  it("reports a violation even if another key ran out of steps", () => {
    const many = appendHistory(seeded(1), { operations: 90, clients: 2, unknownPercent: 0 }, [
      "long",
    ]);
    const bad = {
      client: 9,
      input: { kind: "get", key: "z" },
      output: { kind: "get", value: "?" },
      call: 1e6,
      return: 1e6 + 1,
    } as const;
    expect(
      checkLinearizability(appendMapModel(), [...many, bad], { maxStepsPerPartition: 10 }),
    ).toMatchObject({
      verdict: "violation",
      partition: "z",
    });
  });

  it("gives the same verdict without a cache", () => {
    const small = registerHistory(seeded(4), { operations: 60, clients: 3, unknownPercent: 0 });
    const remembered = checkLinearizability(registerModel(), small);
    const forgetful = checkLinearizability(registerModel(), small, { maxCacheBytes: 0 });
    expect(forgetful.verdict).toBe(remembered.verdict);
    expect(forgetful.steps).toBeGreaterThanOrEqual(remembered.steps);
  });

  it("is deterministic", () => {
    expect(checkLinearizability(registerModel(), history)).toEqual(
      checkLinearizability(registerModel(), history),
    );
  });

  it.each([{ maxStepsPerPartition: 0 }, { maxCacheBytes: -1 }])("rejects %o", (options) => {
    expect(() => checkLinearizability(registerModel(), [], options)).toThrow(
      Object.keys(options)[0],
    );
  });
});

describe("history validation and partitioning", () => {
  const read = {
    client: 3,
    input: { kind: "read" },
    output: { kind: "read", value: null },
  } as const;

  it.each([
    [5, 4],
    [Number.NaN, 4],
    [1, Number.NaN],
    [-Infinity, 4],
    [Infinity, Infinity],
  ])("rejects an interval from %d to %d", (call, end) => {
    expect(() => checkLinearizability(registerModel(), [{ ...read, call, return: end }])).toThrow(
      /Operation 0 of client 3 spans/,
    );
  });

  it("rejects a partition function that drops or repeats operations", () => {
    const first = { ...read, call: 0, return: 1 };
    const second = { ...read, call: 2, return: 3 };
    const split = (parts: Record<string, (typeof first)[]>): Model<unknown, unknown, unknown> => ({
      name: "split",
      init: () => 0,
      step: (state) => state,
      partition: () => new Map(Object.entries(parts)),
    });
    expect(() => checkLinearizability(split({ a: [first] }), [first, second])).toThrow(
      /exactly one partition/,
    );
    expect(() => checkLinearizability(split({ a: [first], b: [first] }), [first, second])).toThrow(
      /exactly one partition/,
    );
    expect(checkLinearizability(split({ a: [first], b: [second] }), [first, second]).verdict).toBe(
      "linearizable",
    );
  });

  it("partitions by key in order of first use", () => {
    const operations = ["b", "a", "b"].map((input, call) => ({
      client: 0,
      input,
      output: undefined,
      call,
      return: call,
    }));
    expect(
      [...partitionBy(operations, (input) => input)].map(([key, part]) => [key, part.length]),
    ).toEqual([
      ["b", 2],
      ["a", 1],
    ]);
  });
});
