import { makeBlockable } from "@octopii/test-helpers/make-blockable";
import { asClient, getSystem, members } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { Admission } from "../../src/execution/requests/admission.ts";
import type { Batch } from "../../src/execution/requests/batch.ts";
import { type RunCommand, runBatch } from "../../src/execution/requests/run-batch.ts";
import { connect, defineStore, type StoreError, table } from "../../src/index.ts";
import { QueuedBatch } from "../../src/node/queued-batch.ts";
import type { StoreParts } from "../../src/schema/store-parts.ts";
import { createManualLog } from "../support/manual-log.ts";

it("applies exactly the calls that a response names, however entries are discarded", async () => {
  const check = async (steps: number[]): Promise<void> => {
    const log = createManualLog();
    const clock = { now: () => log.time.now, wallTime: () => log.time.wall };
    const host = { clock, filterFailure: (error: unknown) => error };
    const scheduler = { nextTurn: () => undefined, setTimer: () => ({ cancel: () => undefined }) };
    const calls = Array.from({ length: 6 }, () => ["add", null] as const);
    const batch: Batch = { id: "a", time: log.time.wall, calls };
    const add: RunCommand = (tx) => {
      log.time.now += 20;
      const count = (tx.table<number>("t").get("n") ?? 0) + 1;
      tx.table("t").set("n", count);
      return count;
    };
    const start = (executor = log.executor) => {
      const parts = { executor, machine: log.machine, clock } as unknown as StoreParts;
      const admission = new Admission({ clock, scheduler }, new AbortController().signal);
      return new QueuedBatch(parts, admission, batch, 10_000, (tx, isResumed) =>
        runBatch(tx, batch, add, host, undefined, isResumed),
      ).response;
    };
    const responses = [start()];
    const rival = log.createExecutor();
    for (const step of steps) {
      // The other leader's attempt ends at once, as if its results were too large to go on.
      if (step === 0) responses.push(rival.submit((tx) => runBatch(tx, batch, add, host)));
      else if (step < 4) log.turn();
      else log.apply(step % 3);
      await Promise.resolve();
    }
    await log.drain();
    const length = log.reads.read((tx) => tx.table<number>("t").get("n")) ?? 0;
    for (const { results } of await Promise.all(responses))
      expect(results).toEqual(Array.from({ length }, (_, index) => index + 1));
  };
  // The first slice is always proposed before the other leader starts.
  const steps = fc.array(fc.nat(8), { minLength: 10, maxLength: 30 });
  await fc.assert(fc.property(steps, (rest) => check([1, ...rest])));
});

let onWork: (id: number) => void = () => undefined;
const app = defineStore({
  name: "app",
  tables: { runs: table<number, number>() },
  commands: {
    work({ db }, id: number) {
      onWork(id);
      db.runs.set(id, (db.runs.get(id) ?? 0) + 1);
      return id;
    },
  },
  queries: { runs: ({ db }, ids: number[]) => ids.map((id) => db.runs.get(id) ?? 0) },
});

/** Starts a cluster whose commands take `costMs`. `onRun` gets each call and its node. */
async function start(seed: number, costMs: number, onRun?: (id: number, node: number) => void) {
  const cluster = await startCluster(app, { seed, size: 5, options: { tickMs: 50 } });
  const { world, nodes, getProcess } = cluster;
  const blockers = nodes.map(({ cluster }) => makeBlockable(world, `n${cluster.id}`));
  let running = 0;
  for (const { cluster: node } of nodes) {
    const { clock } = getProcess(node.id);
    const { now } = clock;
    // A batch reads its node's clock before each command.
    clock.now = () => {
      running = node.id;
      return now();
    };
  }
  onWork = (id) => {
    const node = running;
    if (getProcess(node).state === "dead") return;
    blockers[node - 1]?.(costMs);
    onRun?.(id, node);
  };
  const addresses = members.map(({ address }) => address);
  const process = world.process("client", { identity: asClient() });
  const client = connect<typeof app>({ addresses }, getSystem(process));
  await cluster.run(client.queries.runs([]));
  return { ...cluster, client };
}

it.each([
  [41, 10],
  [256, 0],
])("loses two leaders to the last of %i commands that take %i ms", async (length, costMs) => {
  const crashed: number[] = [];
  const { run, client, crash } = await start(1, costMs, (id, node) => {
    if (id !== length - 1) return;
    crashed.push(node);
    crash(node);
  });
  const calls = Array.from({ length }, (_, id) => client.commands.work(id));
  const results = await run(Promise.allSettled(calls));
  expect(crashed).toHaveLength(2);
  expect(results.at(-1)).toMatchObject({
    reason: { code: "OCTOPII_UNAVAILABLE", outcome: "failed" },
  });
});

it.each([1])(
  "reports true outcomes under overload and faults, seed %i",
  async (seed) => {
    const { world, run, client, nodes } = await start(seed, 10);
    const { random } = world.process("generator");
    const pick = (count: number): number => random.uint32() % count;
    const outcomes: Promise<string>[] = [];
    for (let step = 0; step < 12; step++) {
      const node = nodes[pick(nodes.length)] ?? client;
      const { commands } = pick(2) === 0 ? client : node;
      const timeoutMs = [700, 3_000, 10_000][pick(3)] as number;
      for (let left = pick(250); left > 0; left--)
        outcomes.push(
          commands.work(outcomes.length, { timeoutMs }).then(
            () => "applied",
            ({ outcome }: StoreError) => outcome,
          ),
        );
      await world.runFor(pick(500));
      const leader = nodes.find(({ isExecuting }) => isExecuting)?.cluster;
      const fault = pick(6);
      if (fault === 0) leader?.transferLeadership(1 + pick(5)).catch(() => undefined);
      else if (fault === 1 && leader) world.network.isolate(`n${leader.id}`);
      else if (fault === 2) world.network.cut("client", `n${1 + pick(5)}`);
      else if (fault === 3) world.network.heal();
    }
    await world.runFor(2_500);
    world.network.heal();
    const reported = await run(Promise.all(outcomes));
    await world.runFor(3_000);
    const runs = await run(client.queries.runs([...reported.keys()]));
    const seen = new Set(reported.map((outcome, id) => `${outcome} ${runs[id]}`));
    expect(["applied 1", "failed 0", "unknown 0", "unknown 1"]).toEqual(
      expect.arrayContaining([...seen]),
    );
    expect(seen).toContain("applied 1");
  },
  60_000,
);
