import { type ApplyContext, CoreError, Rejection } from "@octopii/core";
import { describe, expect, it } from "vitest";
import { simulate } from "../../src/index.ts";
import type { SimulateOptions } from "../../src/simulate.ts";
import { Account, type BankInput, bankWorkload, createRejectingWorkload } from "./bank.ts";

const options: SimulateOptions<BankInput, number> = {
  seed: 1,
  nodes: 3,
  operations: 20,
  faults: [],
  changes: [],
  stateMachine: () => new Account(),
  workload: bankWorkload,
};

/** Returns options whose workload fails as unavailable for the matching inputs. */
const failingWhen = (shouldReject: (input: BankInput) => boolean): typeof options => ({
  ...options,
  workload: {
    ...bankWorkload,
    call: async (cluster, input, consistency) => {
      if (shouldReject(input))
        throw new CoreError("OCTOPII_UNAVAILABLE", "Come back tomorrow.", {
          outcome: "failed",
        });
      return bankWorkload.call(cluster, input, consistency);
    },
  },
});

describe("a converged cluster", { timeout: 120_000 }, () => {
  it("fails liveness if it serves no writes after healing", async () => {
    const { failure } = await simulate(failingWhen((input) => input !== "balance"));
    expect(failure?.oracle).toBe("liveness");
    expect(failure?.message).toMatch(/service.*: a write .*Come back tomorrow/);
  });

  it("fails liveness if it serves no reads", async () => {
    const { failure } = await simulate(failingWhen((input) => input === "balance"));
    expect(failure?.oracle).toBe("liveness");
    expect(failure?.message).toMatch(/service.*: "balance" .*Come back tomorrow/);
  });
});

describe("mistakes in a workload", { timeout: 120_000 }, () => {
  it("reports an error from call() with its stack and seed", async () => {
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
      /^error: seed 3: .*"balance".*TypeError: cannot read the balance\n +at .*service\.slow\.test\.ts/,
    );
    expect(seed).toBe(3);
  });

  it("reports an error from next() with its stack and seed", async () => {
    const next = (): never => {
      throw new TypeError("nothing to draw");
    };
    const { failure } = await simulate({ ...options, workload: { ...bankWorkload, next } });
    expect(failure).toMatchObject({
      oracle: "error",
      message: expect.stringMatching(/seed 1: .*nothing to draw\n.* at .*service\.slow\.test\.ts/s),
    });
  });

  it("fails a run in which no write succeeds", async () => {
    class Closed extends Account {
      override apply(): never {
        throw new Rejection("The bank is closed.");
      }
    }
    const { failure } = await simulate({ ...options, stateMachine: () => new Closed() });
    expect(failure?.message).toBe(
      "nothing acknowledged: no write succeeded, so this run tested nothing: Rejection: The bank is closed.",
    );
  });

  it("accepts a read-only workload", async () => {
    const { failure, acknowledged } = await simulate({
      ...options,
      workload: { ...bankWorkload, next: (): BankInput => "balance" },
    });
    expect(failure).toBeNull();
    expect(acknowledged).toBeGreaterThan(options.operations ?? 0);
  });
});

describe("responses", () => {
  it("detects a rejection that the model does not expect", async () => {
    class Moody extends Account {
      override apply(command: Uint8Array, context?: ApplyContext): Uint8Array {
        if ((context?.index ?? 0) % 2 === 1) throw new Rejection("No funds.");
        return super.apply(command);
      }
    }
    const moody = { ...options, stateMachine: () => new Moody() };
    expect((await simulate(moody)).failure?.message).toMatch(
      /^unmodeled rejection: .*No funds.*rejectionToOutput/,
    );
    expect(
      (await simulate({ ...moody, workload: createRejectingWorkload(() => false) })).failure
        ?.oracle,
    ).toBe("linearizability");
  });

  it("allows stale results for stale reads", async () => {
    const call: typeof bankWorkload.call = (cluster, input) =>
      bankWorkload.call(cluster, input, "stale");
    const plan = { remoteClients: 0, clients: 6, meanDelayMs: 5, operations: 100 };
    expect(
      (await simulate({ ...options, plan, workload: { next: bankWorkload.next, call } })).failure,
    ).toBeNull();
  });
});
