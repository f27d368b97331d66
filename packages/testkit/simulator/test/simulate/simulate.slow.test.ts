import { Rejection } from "@octopii/core";
import { describe, expect, it } from "vitest";
import { type ClusterRunResult, explain, simulate } from "../../src/index.ts";
import type { SimulateOptions } from "../../src/simulate.ts";
import { Account, type BankInput, bankWorkload, createRejectingWorkload } from "./bank.ts";

/** Snapshots after every third entry, so that they are restored often. */
const plan = { tuning: { snapshotThreshold: 3, trailingEntries: 0 }, clients: 2 };

const bank = (seed: number, stateMachine: () => Account): SimulateOptions<BankInput, number> => ({
  seed,
  nodes: 3,
  operations: 40,
  faults: ["kill", "power", "isolate"],
  changes: ["transfer"],
  stateMachine,
  workload: bankWorkload,
  digest: (machine) => String((machine as Account).balance),
  plan,
});

/** Each deposit has a unique amount, which serves as its write ID. */
const writeIds = {
  getInputWriteId: (input: BankInput) => (input === "balance" ? null : String(input.deposit)),
  getCommandWriteId: (bytes: Uint8Array) => {
    const amount = bytes.slice(-8);
    return amount.length < 8 ? null : String(new DataView(amount.buffer).getFloat64(0));
  },
};

/** Rejects odd amounts. */
class PickyAccount extends Account {
  override apply(command: Uint8Array): Uint8Array {
    if (Number(writeIds.getCommandWriteId(command)) % 2 === 1)
      throw new Rejection("No odd amounts, please.");
    return super.apply(command);
  }
}

async function firstFailure(
  options: SimulateOptions<BankInput, number>,
): Promise<ClusterRunResult> {
  for (let seed = 1; ; seed++) {
    const result = await simulate({ ...options, seed });
    if (result.failure !== null) return result;
  }
}

describe("simulate", () => {
  it("passes a correct state machine", async () => {
    for (let seed = 1; seed <= 5; seed++) {
      const result = await simulate(bank(seed, () => new Account()));
      expect(result).toMatchObject({ seed, nodes: 3, failure: null });
      expect(result.acknowledged).toBeGreaterThan(0);
    }
  });

  it("detects snapshots that lose a cent", async () => {
    const broken: string[] = [];
    for (let seed = 1; seed <= 5; seed++) {
      const { failure } = await simulate(
        bank(seed, () => new Account((balance) => balance - 0.01)),
      );
      if (failure !== null) broken.push(failure.oracle);
    }
    expect(broken.length).toBeGreaterThan(0);
    expect(["linearizability", "equal state"]).toEqual(expect.arrayContaining([broken[0]]));
  });

  it("shrinks and renders a failure with explain()", { timeout: 120_000 }, async () => {
    class Forgetful extends Account {
      override query(): Uint8Array {
        return new Account().query();
      }
    }
    const options = bank(1, () => new Forgetful());
    const failed = await firstFailure(options);
    const { result, page } = await explain({ ...options, seed: failed.seed }, failed, 30);
    expect(result).toMatchObject({
      seed: failed.seed,
      failure: { oracle: failed.failure?.oracle },
    });
    expect(result.plan.operations).toBeLessThan(failed.plan.operations);
    expect(page).toContain("Not linearizable");
  });

  it("treats a rejected command as a result, not as a failed write", async () => {
    for (let seed = 1; seed <= 3; seed++) {
      const result = await simulate({
        ...bank(seed, () => new PickyAccount()),
        workload: { ...createRejectingWorkload((amount) => amount % 2 === 1), ...writeIds },
      });
      expect(result).toMatchObject({ seed, failure: null });
    }
  });

  it("rejects invalid options", async () => {
    const options = {
      ...bank(1, () => new Account()),
      nodes: 0,
      operations: -1,
      faults: ["flood" as never],
    };
    await expect(simulate(options)).rejects.toThrow(
      /nodes must be .* operations must be .* faults has the unknown kind flood/,
    );
  });

  it("does not combine data loss with membership changes", async () => {
    const { changes: _, ...options } = bank(29, () => new Account());
    await expect(
      simulate({ ...options, faults: ["wipedDisk"], changes: ["voter"] }),
    ).rejects.toThrow("must not change the voters");
    expect(await simulate({ ...options, faults: ["wipedDisk"] })).toMatchObject({ failure: null });
  });
});
