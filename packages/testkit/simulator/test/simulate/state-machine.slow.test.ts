import { setTimeout as sleep } from "node:timers/promises";
import type { StateMachine } from "@octopii/core";
import { describe, expect, it } from "vitest";
import { type ClusterRunResult, simulate, sometimes } from "../../src/index.ts";
import type { SimulateOptions } from "../../src/simulate.ts";
import { Account, type BankInput, bankWorkload } from "./bank.ts";

type Overrides = (account: Account) => Partial<StateMachine>;

/**
 * Simulates an account with some methods replaced, frequent restores, remote clients and no model.
 */
function run(
  overrides: Overrides,
  more: Partial<SimulateOptions<BankInput, number>> = {},
): Promise<ClusterRunResult> {
  const stateMachine = (): StateMachine => {
    const account = new Account();
    const machine: StateMachine = {
      apply: (command) => account.apply(command),
      query: () => account.query(),
      snapshot: () => account.snapshot(),
      restore: (chunks) => account.restore(chunks),
      ...overrides(account),
    };
    return Object.freeze(machine);
  };
  const plan = {
    clients: 2,
    remoteClients: 2,
    meanMsBetweenFaults: 200,
    tuning: { snapshotThreshold: 3, trailingEntries: 0 },
  };
  const workload = { next: bankWorkload.next, call: bankWorkload.call };
  return simulate({
    seed: 3,
    nodes: 3,
    operations: 60,
    faults: ["kill"],
    changes: [],
    plan,
    stateMachine,
    workload,
    ...more,
  });
}

function oops(): never {
  throw new TypeError("oops");
}

it("detects a restore that assumes a single chunk, even for a small state", async () => {
  const { failure } = await run((account) => ({
    restore: async (chunks) => {
      for await (const chunk of chunks) await account.restore(only(chunk));
    },
  }));
  expect(failure).not.toBeNull();
});

it("restarts from the first snapshot when no other is due", async () => {
  const tuning = { snapshotThreshold: 0, snapshotBytes: 0 };
  const { failure, reached } = await run(
    (account) => ({
      // Without `reset`, a node captures the initial state in memory, and may restore that.
      reset: () => undefined,
      snapshot() {
        sometimes("snapshot()");
        return account.snapshot();
      },
      restore(chunks) {
        sometimes("restore()");
        return account.restore(chunks);
      },
    }),
    { plan: { meanMsBetweenFaults: 200, tuning } },
  );
  expect(failure).toBeNull();
  expect(reached["snapshot()"]).toBeGreaterThanOrEqual(3);
  expect(reached["restore()"]).toBeGreaterThan(0);
});

async function* only(chunk: Uint8Array): AsyncGenerator<Uint8Array, void, void> {
  yield chunk;
}

describe("concurrent runs", () => {
  it("attributes unhandled rejections and marks to the right run", async () => {
    const listeners = process.listenerCount("unhandledRejection");
    const [stray, marked] = await Promise.all([
      run(() => ({ reset: () => void Promise.resolve().then(oops) })),
      run(() => ({ reset: () => sometimes("tidied up") })),
    ]);
    expect(stray.failure?.message).toMatch(
      /^unhandled rejection: seed 3: TypeError: oops\n.*state-machine\.slow\.test/,
    );
    expect(stray.reached["tidied up"]).toBeUndefined();
    expect(marked.failure).toBeNull();
    expect(marked.reached["tidied up"]).toBeGreaterThan(0);
    expect(process.listenerCount("unhandledRejection")).toBe(listeners);
  });
});

describe("state machine checks without a model", () => {
  it("accepts a frozen state machine that awaits its own promises", async () => {
    const { failure, reached } = await run(
      (account) => ({
        async *snapshot() {
          yield await Promise.resolve(account.query());
        },
        reset: async () => undefined,
        apply: async (command) => account.apply(await Promise.resolve(command)),
        query: async () => account.query(),
      }),
      { comparesSnapshots: true },
    );
    expect(failure).toBeNull();
    expect(reached["starts from a snapshot"]).toBeGreaterThan(0);
  });

  it.each<[string, Overrides]>([
    ["apply", () => ({ apply: oops })],
    ["apply", () => ({ apply: async () => oops() })],
    [
      "batch.commit",
      () => ({
        batch: {
          begin: () => undefined,
          commit: oops,
          rollback: () => undefined,
          savepoint: () => undefined,
          rollbackToSavepoint: () => undefined,
          releaseSavepoint: () => undefined,
        },
      }),
    ],
    ["query", () => ({ query: oops })],
    ["restore", () => ({ restore: async () => oops() })],
    ["reset", () => ({ reset: async () => oops() })],
    [
      "snapshot",
      (account) => ({ snapshot: () => (account.balance > 0 ? oops() : account.snapshot()) }),
    ],
    [
      "snapshot",
      (account) => ({
        *snapshot() {
          yield account.query();
          if (account.balance > 0) oops();
        },
      }),
    ],
  ])("reports the stack of an error thrown by %s", async (method, overrides) => {
    const { failure } = await run(overrides);
    expect(failure?.message).toMatch(
      new RegExp(
        `^state machine: ${method} failed on node .: TypeError: oops\n.*state-machine.slow.test`,
      ),
    );
  });

  it.each<[string, Overrides]>([
    [
      "restore",
      (account) => ({ restore: (chunks) => account.restore(chunks).then(() => sleep(1)) }),
    ],
    ["reset", () => ({ reset: () => sleep(1) })],
    [
      "snapshot",
      (account) => ({
        async *snapshot() {
          yield await sleep(1, account.query());
        },
      }),
    ],
  ])("deterministically reports a real-time wait in %s", async (method, overrides) => {
    const { failure, hash } = await run(overrides);
    expect(failure?.message).toContain(`real time: ${method} on node`);
    expect(await run(overrides)).toMatchObject({ failure, hash });
  });

  it("detects an ignored snapshot by comparing results", async () => {
    const restore = async (chunks: AsyncIterable<Uint8Array>): Promise<void> => {
      for await (const _chunk of chunks);
    };
    expect((await run(() => ({ restore }))).failure?.oracle).toBe("equal results");
  });

  it("deterministically fails if the nodes find that their digests differ", async () => {
    const runWithHiddenState = (): Promise<ClusterRunResult> => {
      let instances = 0;
      return run((account) => {
        const instance = instances++;
        return { digest: () => (account.balance > 0 ? String(instance) : "") };
      });
    };
    const { failure, hash } = await runWithHiddenState();
    expect(failure?.message).toMatch(/^alarm: The values of digest\(\) on node . differ/);
    expect(await runWithHiddenState()).toMatchObject({ failure, hash });
    expect((await run((account) => ({ digest: () => account.query() }))).failure).toBeNull();
  });

  it("compares snapshots only if comparesSnapshots is set", async () => {
    let taken = 0;
    const overrides: Overrides = (account) => ({
      snapshot: () => [account.query(), new Uint8Array([taken++])],
    });
    expect((await run(overrides)).failure).toBeNull();
    expect((await run(overrides, { comparesSnapshots: true })).failure?.oracle).toBe(
      "equal snapshots",
    );
  });
});
