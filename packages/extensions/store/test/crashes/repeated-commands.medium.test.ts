import { AsyncLocalStorage } from "node:async_hooks";
import { runContained } from "@octopii/machine-common";
import { defineService, unary } from "@octopii/rpc";
import { makeBlockable } from "@octopii/test-helpers/make-blockable";
import { members } from "@octopii/test-helpers/simulated-cluster";
import { createCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { type BatchResponse, isFailure } from "../../src/execution/requests/batch.ts";
import { decodeError } from "../../src/execution/requests/wire-error.ts";
import { defineStore, table } from "../../src/index.ts";
import { commandMethod, queryMethod } from "../../src/remote/rpc/protocol.ts";

const { request, response } = commandMethod;
const service = defineService("octopii-store.v1", {
  command: unary({ request, response }),
  query: unary({ request: queryMethod.request, response: queryMethod.response }),
});
const user = new AsyncLocalStorage<number>();

async function start() {
  const state = {
    watchdogs: 0,
    loops: 0,
    lateTimeouts: 0,
    block: (_ms: number): void => undefined,
  };
  const app = defineStore({
    name: "app",
    tables: { rows: table<number>() },
    commands: {
      add({ db }) {
        state.block(4);
        const count = (db.rows.get("count") ?? 0) + 1;
        db.rows.set("count", count);
        return count;
      },
      slow: () => state.block(600),
      loop({ db }): void {
        state.loops++;
        db.rows.set("count", 100);
        for (;;);
      },
      logIn: () => user.enterWith(7),
      getUser: () => user.getStore(),
    },
    queries: {
      count: ({ db }) => db.rows.get("count") ?? 0,
      spin(): void {
        for (;;);
      },
    },
  });
  const cluster = createCluster(app, { options: { tickMs: 100 } });
  const { world, run, leader, leaderProcess } = cluster;
  const dependencies = {
    runContained(work: () => unknown, timeoutMs: number) {
      state.watchdogs++;
      const result = runContained(work, timeoutMs);
      if (state.lateTimeouts === 0) return result;
      state.lateTimeouts--;
      throw new Error("Script execution timed out");
    },
  };
  await run(Promise.all(members.map(({ id }) => cluster.create(id, { dependencies }).start())));
  await cluster.elect();
  const time = Math.round(leaderProcess().clock.wallTime());
  const sender = cluster.follower().cluster;
  /** Sends the same batch as a retry, and returns its results and error messages. */
  const repeat = async (names: string[]) => {
    const calls = names.map((name) => [name, null] as const);
    const batch = { id: "batch", time, calls, isSuspect: true };
    const target = sender.service(service, leader().cluster.id);
    const { results } = (await target.command(batch)) as BatchResponse;
    return results?.map((one) => (isFailure(one) ? String(decodeError(one[0])) : one));
  };
  /** Replaces the leader while it runs a retry, and returns the results of the next retry. */
  const interrupt = async (names: string[], how: "hands over" | "closes") => {
    const old = leader();
    const [next] = members.filter(({ id }) => id !== sender.id && id !== old.cluster.id);
    const nextId = next?.id as number;
    state.block = makeBlockable(world, leaderProcess().name);
    repeat(names).catch(() => undefined);
    await world.runFor(100);
    await run(how === "closes" ? old.close() : old.cluster.transferLeadership(nextId));
    await run(sender.transferLeadership(nextId));
    await world.runFor(200);
    return run(repeat(names));
  };
  return { ...cluster, state, repeat, interrupt };
}

const adds = Array.from({ length: 200 }, () => "add");
const countTo = (length: number) => Array.from({ length }, (_, index) => index + 1);

it("starts one watchdog for many repeated commands", async () => {
  const { run, repeat, state } = await start();
  expect(await run(repeat(adds))).toEqual(countTo(200));
  expect(state.watchdogs).toBe(1);
});

it("fails and undoes only the command that the shared watchdog terminates", async () => {
  const { run, repeat, state } = await start();
  const results = await user.run(1, () => run(repeat(["add", "loop", "add"])));
  expect(results).toEqual([1, expect.stringMatching(/Command loop threw.*timed out/), 2]);
  expect(state.loops).toBe(1);
}, 30_000);

it("fails a repeated query that loops, and keeps serving", async () => {
  const { run, leader, follower } = await start();
  const target = follower().cluster.service(service, leader().cluster.id);
  const batch = {
    id: "batch",
    time: 0,
    calls: [["spin", null]],
    consistency: "linearizable",
    isSuspect: true,
  } as const;
  const { results } = (await run(target.query(batch))) as BatchResponse;
  const errors = results?.map((one) => isFailure(one) && String(decodeError(one[0])));
  expect(errors).toEqual([expect.stringMatching(/spin threw.*timed out/)]);
  expect(await run(leader().queries.count())).toBe(0);
}, 30_000);

it("blames no command and applies each once if the watchdog fires outside a handler", async () => {
  const { run, repeat, state, leader } = await start();
  state.lateTimeouts = 1;
  await run(repeat(adds).catch(() => undefined));
  expect(await run(leader().queries.count())).toBe(0);
  expect(await run(repeat(adds))).toEqual(countTo(200));
});

it("hides the async context of a repeated command from the next", async () => {
  const { run, repeat } = await start();
  expect(await run(repeat(["logIn", "getUser"]))).toEqual([undefined, undefined]);
});

it.each(["hands over", "closes"] as const)("refuses no command if the leader %s", async (how) => {
  const { run, leader, interrupt } = await start();
  const results = await interrupt(adds, how);
  const count = await run(leader().queries.count());
  expect(count).toBeLessThan(adds.length);
  expect(results).toEqual(countTo(count));
});

it("keeps the tenth claim of a batch even if the leader closes", async () => {
  const { run, repeat, state, interrupt } = await start();
  state.lateTimeouts = 9;
  while (state.lateTimeouts > 0) await run(repeat(adds).catch(() => undefined));
  const results = await interrupt(adds, "closes");
  expect(String(results?.at(-1))).toContain("two leaders stopped");
});

it("refuses the rest of a batch that has blocked the previous leader", async () => {
  const { interrupt } = await start();
  const results = await interrupt(["slow", ...adds], "hands over");
  expect(results?.at(-1)).toContain("two leaders stopped");
});

it("warns if the previous leader cannot be reached to release its claim", async () => {
  const { world, run, repeat, state, leaderProcess, logs } = await start();
  state.lateTimeouts = 1;
  await run(repeat(adds).catch(() => undefined));
  world.network.isolate(leaderProcess().name);
  await world.runFor(10_000);
  const results = await run(repeat(adds));
  expect(results?.at(-1)).toContain("two leaders stopped");
  expect(logs.join()).toContain("Failed to request the release of a batch's claim");
});
