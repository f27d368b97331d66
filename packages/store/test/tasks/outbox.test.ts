import { describe, expect, it } from "vitest";
import { defineStore, type EffectContext, type TaskOptions } from "../../src/index.js";
import { startCluster } from "./cluster.js";

async function start(options: TaskOptions = {}, seed = 1) {
  const calls: (EffectContext & { payload: unknown })[] = [];
  const state = { isBroken: true };
  const finished = new Set<string>();
  const store = defineStore({
    name: "outbox",
    commands: {
      send: ({ enqueue }, names: string[]) => names.map((name) => enqueue(name as "quick", name)),
      sendAndReject({ enqueue, reject }) {
        enqueue("quick", "rolled back");
        return reject("NO");
      },
      retry: ({ deadLetters }, id: string) => deadLetters.retry(id),
    },
    queries: { dead: ({ deadLetters }) => deadLetters.list().entries.map(({ value }) => value) },
    effects: {
      quick: (payload: unknown, context) => void calls.push({ ...context, payload }),
      async slow(_: unknown, { id, signal }): Promise<void> {
        await new Promise<void>((resolve) => cluster.world.scheduler().setTimer(150, resolve));
        if (!signal.aborted) finished.add(id);
      },
      hang(payload: unknown, context) {
        calls.push({ ...context, payload });
        return new Promise(() => undefined);
      },
      fragile(payload: unknown, context) {
        calls.push({ ...context, payload });
        if (state.isBroken) throw new Error("broken");
      },
    },
  });
  const cluster = await startCluster(store, options, seed);
  const { run, leader } = cluster;
  const send = (...names: string[]) => run(leader().commands.send(names));
  return { ...cluster, calls, state, finished, send, dead: () => run(leader().queries.dead()) };
}

describe("outbox", () => {
  it("runs an effect once after commit, and then appends nothing", async () => {
    const { send, world, run, leader, calls, restart } = await start();
    await expect(run(leader().commands.sendAndReject())).rejects.toMatchObject({ code: "NO" });
    await expect(send("quick", "toString")).rejects.toMatchObject({
      code: "OCTOPII_STORE_UNKNOWN_NAME",
    });
    const [id] = await send("quick");
    await world.runFor(100);
    const { commitIndex } = leader().cluster.status();
    await world.runFor(2_000);
    expect(leader().cluster.status().commitIndex).toBe(commitIndex);
    await restart([1, 2, 3]);
    expect(calls).toMatchObject([{ id, attempt: 1, payload: "quick" }]);
  });

  it("aborts effects without a quorum, and never runs an uncommitted one", async () => {
    const { send, world, leader, leaderProcess, calls } = await start();
    await send("hang");
    await world.runFor(50);
    const own = leaderProcess();
    for (const process of world.processes()) if (process !== own) process.pause();
    leader()
      .commands.send(["quick"])
      .catch(() => undefined);
    await world.runFor(5_000);
    expect(calls).toMatchObject([{ payload: "hang", signal: { aborted: true } }]);
  });

  it.each([1, 2])("loses no effect across crashes and snapshots (seed %i)", async (seed) => {
    const { send, world, restart, finished } = await start({ maxConcurrentEffects: 4 }, seed);
    const ids: string[] = [];
    for (const nodes of [undefined, [1, 2, 3], undefined]) {
      ids.push(...(await send(...Array(30).fill("slow"))));
      await world.runFor(world.random.below(500));
      await restart(nodes, world.random.below(1_500));
    }
    await world.runFor(5_000);
    expect([...finished].sort()).toEqual(ids.sort());
  });

  it("limits concurrency by name, and times out effects that hang", async () => {
    const options = { maxConcurrentEffects: 2, effectTimeoutMs: 1_000, maxAttempts: 1 };
    const { send, world, calls, dead } = await start(options);
    await send("hang", "hang", "hang", "hang", "hang");
    await send("quick");
    await world.runFor(500);
    expect(calls.map(({ payload }) => payload)).toEqual(["hang", "hang", "quick"]);
    await world.runFor(3_000);
    expect(calls.filter(({ signal }) => signal.aborted)).toHaveLength(5);
    expect(await dead()).toMatchObject(Array(5).fill({ error: { code: "OCTOPII_TIMEOUT" } }));
  });

  it("keeps the id and attempt count across failover and a dead letter's retry", async () => {
    const { send, world, run, leader, restart, calls, state, dead, errors } = await start({
      maxAttempts: 3,
    });
    const [id] = await send("fragile");
    await world.runFor(100);
    await restart();
    await world.runFor(4_000);
    expect(await dead()).toMatchObject([
      { id, kind: "effect", name: "fragile", input: "fragile", error: { message: "broken" } },
    ]);
    expect(errors).toContainEqual(expect.objectContaining({ id, err: new Error("broken") }));
    state.isBroken = false;
    await run(leader().commands.retry(String(id)));
    await world.runFor(2_000);
    expect(calls).toMatchObject([1, 2, 3, 1].map((attempt) => ({ id, attempt })));
    expect(await dead()).toEqual([]);
  });

  it("closes without waiting for an effect, which the next leader runs again", async () => {
    const { send, world, run, leader, calls } = await start();
    const [id] = await send("hang");
    await world.runFor(50);
    const closedAt = world.now();
    await run(leader().close());
    expect(world.now() - closedAt).toBeLessThan(5_000);
    await world.runUntil(() => calls.length === 2);
    expect(calls).toMatchObject([true, false].map((aborted) => ({ id, signal: { aborted } })));
  });

  it("rejects invalid options", async () => {
    await expect(start({ maxAttempts: 0 })).rejects.toThrow(/tasks\.maxAttempts must be/);
  });
});
