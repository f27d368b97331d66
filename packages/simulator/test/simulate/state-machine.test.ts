import { setTimeout as sleep } from "node:timers/promises";
import type { StateMachine } from "@octopii/core";
import { describe, expect, it } from "vitest";
import {
  type ClusterRunResult,
  type SimulateOptions,
  simulate,
  sometimes,
} from "../../src/index.js";
import { Account, type BankInput, bankWorkload } from "./bank.js";

type Differing = (account: Account) => Partial<StateMachine>;

/** An account with some methods replaced, often restored, and asked over the network by a workload without a model. */
function run(
  differing: Differing,
  more: Partial<SimulateOptions<BankInput, number>> = {},
): Promise<ClusterRunResult> {
  const stateMachine = (): StateMachine => {
    const account = new Account();
    const machine: StateMachine = {
      apply: (command) => account.apply(command),
      query: () => account.query(),
      snapshot: () => account.snapshot(),
      restore: (chunks) => account.restore(chunks),
      ...differing(account),
    };
    return Object.freeze(machine);
  };
  const plan = {
    clients: 2,
    remoteClients: 2,
    meanMsBetweenFaults: 200,
    tuning: { snapshotEntries: 3, tailEntries: 0 },
  };
  const workload = { next: bankWorkload.next, call: bankWorkload.call };
  return simulate({
    seed: 1,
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

it("finds a restore that takes a chunk for all there is, however small the state", {
  timeout: 60_000,
}, async () => {
  const { failure } = await run((account) => ({
    restore: async (chunks) => {
      for await (const chunk of chunks) await account.restore(only(chunk));
    },
  }));
  expect(failure).not.toBeNull();
});

async function* only(chunk: Uint8Array): AsyncGenerator<Uint8Array, void, void> {
  yield chunk;
}

describe("of runs that go on side by side", () => {
  it("that one fails which leaves a rejection unhandled, and that one has a mark which hit it", async () => {
    const listeners = process.listenerCount("unhandledRejection");
    const [stray, marked] = await Promise.all([
      run(() => ({ compact: () => void Promise.resolve().then(oops) })),
      run(() => ({ compact: () => sometimes("tidied up") })),
    ]);
    expect(stray.failure?.message).toMatch(
      /^unhandled rejection: seed 1: TypeError: oops\n.*state-machine\.test/,
    );
    expect(stray.reached["tidied up"]).toBeUndefined();
    expect(marked.failure).toBeNull();
    expect(marked.reached["tidied up"]).toBeGreaterThan(0);
    expect(process.listenerCount("unhandledRejection")).toBe(listeners);
  });
});

describe("a state machine of which nothing is known", () => {
  it("may be frozen, and wait for promises of its own", async () => {
    const { failure, reached } = await run(
      (account) => ({
        async *snapshot() {
          yield await Promise.resolve(account.query());
        },
        compact: async () => undefined,
      }),
      { comparesSnapshots: true },
    );
    expect(failure).toBeNull();
    expect(reached["starts from a snapshot"]).toBeGreaterThan(0);
  });

  it.each<[string, Differing]>([
    ["apply", () => ({ apply: oops })],
    ["query", () => ({ query: oops })],
    ["restore", () => ({ restore: async () => oops() })],
    ["compact", () => ({ compact: async () => oops() })],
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
  ])("fails with the stack of what its %s throws", async (method, differing) => {
    const { failure } = await run(differing);
    expect(failure?.message).toMatch(
      new RegExp(
        `^state machine: ${method} failed on node .: TypeError: oops\n.*state-machine.test`,
      ),
    );
  });

  it.each<[string, Differing]>([
    [
      "restore",
      (account) => ({ restore: (chunks) => account.restore(chunks).then(() => sleep(1)) }),
    ],
    ["compact", () => ({ compact: () => sleep(1) })],
    [
      "snapshot",
      (account) => ({
        async *snapshot() {
          yield await sleep(1, account.query());
        },
      }),
    ],
  ])("is told, the same each time, that its %s waits in real time", async (method, differing) => {
    const { failure, hash } = await run(differing);
    expect(failure?.message).toContain(`real time: ${method} on node`);
    expect(await run(differing)).toMatchObject({ failure, hash });
  });

  it("is found out by its results when it forgets a snapshot", async () => {
    expect((await run(() => ({ restore: async () => undefined }))).failure?.oracle).toBe(
      "equal results",
    );
  });

  it("has its snapshots compared only if it says that they can be", async () => {
    let taken = 0;
    const differing: Differing = (account) => ({
      snapshot: () => [account.query(), new Uint8Array([taken++])],
    });
    expect((await run(differing)).failure).toBeNull();
    expect((await run(differing, { comparesSnapshots: true })).failure?.oracle).toBe(
      "equal snapshots",
    );
  });
});
