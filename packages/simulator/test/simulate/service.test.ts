import { type ApplyContext, CoreError, Rejection } from "@octopii/core";
import { describe, expect, it } from "vitest";
import { type SimulateOptions, simulate } from "../../src/index.js";
import { Account, type BankInput, bankWorkload, refusable } from "./bank.js";

const options: SimulateOptions<BankInput, number> = {
  seed: 1,
  nodes: 3,
  operations: 20,
  faults: [],
  changes: [],
  stateMachine: () => new Account(),
  workload: bankWorkload,
};

/** Clients of a cluster that refuses whatever `isRefused` says. */
const refusing = (isRefused: (input: BankInput) => boolean): typeof options => ({
  ...options,
  workload: {
    ...bankWorkload,
    call: async (cluster, input, consistency) => {
      if (isRefused(input))
        throw new CoreError("OCTOPII_CORE_UNAVAILABLE", "Come back tomorrow.", {
          outcome: "failed",
        });
      return bankWorkload.call(cluster, input, consistency);
    },
  },
});

describe("a cluster that elects a leader and agrees on everything", { timeout: 120_000 }, () => {
  it("is no good if it serves no writes once it is healed", async () => {
    const { failure } = await simulate(refusing((input) => input !== "balance"));
    expect(failure?.oracle).toBe("liveness");
    expect(failure?.message).toMatch(/service.*: a write .*Come back tomorrow/);
  });

  it("is no good if it serves no reads", async () => {
    const { failure } = await simulate(refusing((input) => input === "balance"));
    expect(failure?.oracle).toBe("liveness");
    expect(failure?.message).toMatch(/service.*: "balance" .*Come back tomorrow/);
  });
});

describe("a mistake of whoever simulates", { timeout: 120_000 }, () => {
  it("in a workload's call is a failure, with its stack and its seed", async () => {
    const call: typeof bankWorkload.call = async (_cluster, input) => {
      if (input === "balance") throw new TypeError("cannot read the balance");
      return 0;
    };
    const { failure, seed } = await simulate({
      ...options,
      seed: 3,
      workload: { ...bankWorkload, call },
    });
    expect(failure?.oracle).toBe("error");
    expect(failure?.message).toMatch(
      /^error: seed 3: .*"balance".*TypeError: cannot read the balance\n +at .*service\.test\.ts/,
    );
    expect(seed).toBe(3);
  });

  it("in what a workload draws is one, too", async () => {
    const next = (): never => {
      throw new TypeError("nothing to draw");
    };
    const { failure } = await simulate({ ...options, workload: { ...bankWorkload, next } });
    expect(failure).toMatchObject({
      oracle: "error",
      message: expect.stringMatching(/seed 1: .*nothing to draw\n.* at .*service\.test\.ts/s),
    });
  });

  it("that lets nothing succeed makes no good run", async () => {
    class Closed extends Account {
      override apply(): never {
        throw new Rejection("The bank is closed.");
      }
    }
    const { failure } = await simulate({ ...options, stateMachine: () => new Closed() });
    expect(failure?.message).toBe(
      "nothing acknowledged: no write ever succeeded, so this run shows nothing: Rejection: The bank is closed.",
    );
  });

  it("is not suspected of who only reads", async () => {
    const { failure, acknowledged } = await simulate({
      ...options,
      workload: { ...bankWorkload, next: (): BankInput => "balance" },
    });
    expect(failure).toBeNull();
    expect(acknowledged).toBeGreaterThan(options.operations ?? 0);
  });
});

describe("an answer", () => {
  it("that is a refusal without a reason is found out", async () => {
    class Moody extends Account {
      override apply(command: Uint8Array, context?: ApplyContext): Uint8Array {
        if ((context?.index ?? 0) % 2 === 1) throw new Rejection("No funds.");
        return super.apply(command);
      }
    }
    const moody = { ...options, stateMachine: () => new Moody() };
    expect((await simulate(moody)).failure?.message).toMatch(
      /^refusal: .*No funds.*outputOfRefusal/,
    );
    expect((await simulate({ ...moody, workload: refusable(() => false) })).failure?.oracle).toBe(
      "linearizability",
    );
  });

  it("may be stale if it was asked for so", async () => {
    const call: typeof bankWorkload.call = (cluster, input) =>
      bankWorkload.call(cluster, input, "stale");
    const plan = { remoteClients: 0, clients: 6, meanDelayMs: 5, operations: 100 };
    expect(
      (await simulate({ ...options, plan, workload: { next: bankWorkload.next, call } })).failure,
    ).toBeNull();
  });
});
