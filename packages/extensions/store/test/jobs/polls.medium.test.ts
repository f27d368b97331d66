import { defaultTiming } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { hang, startShop } from "./shop.ts";

async function startIdle(...[settings]: Parameters<typeof startShop>) {
  const shop = await startShop(settings, { worker: false });
  const getLastIndex = () => shop.leader().cluster.status().lastIndex;
  return { ...shop, getLastIndex };
}

describe("an idle worker", () => {
  it.each(["a client", "the leader", "a follower"])(
    "on %s gets a job from the entry that enqueues it",
    async (place) => {
      const shop = await startIdle();
      const { world, run, client, add, handler, inputs, definition, getLastIndex } = shop;
      handler.run = hang;
      if (place === "a client") shop.startWorker("w1");
      else (place === "the leader" ? shop.leader() : shop.follower()).jobs.startWorker(definition);
      const before = getLastIndex();
      await world.runFor(10_500);
      await add("direct");
      await world.runFor(100);
      await run(client.commands.order(["ordered"]));
      await world.runFor(100);
      expect([inputs(), getLastIndex() - before]).toEqual([["direct", "ordered"], 2]);
    },
  );

  it("gets no job that is rolled back, delayed or paused", async () => {
    const { world, run, client, jobs, add, inputs, startWorker } = await startIdle();
    startWorker("w1");
    await world.runFor(100);
    await expect(run(client.commands.refuse())).rejects.toMatchObject({ code: "NO" });
    await add("delayed", { delayMs: 60_000 });
    await run(jobs.pause("work"));
    await add("paused");
    await world.runFor(2_000);
    expect(inputs()).toEqual([]);
    await run(jobs.resume("work"));
    await world.runFor(50);
    expect(inputs()).toEqual(["paused"]);
  });

  it("gets no job from an entry that is not committed", async () => {
    const { world, jobs, leader, definition, inputs, isolateLeader } = await startIdle();
    const node = leader();
    node.jobs.startWorker(definition);
    await world.runFor(100);
    isolateLeader();
    (node.jobs as typeof jobs)
      .enqueue("work", "lost", {}, { timeoutMs: 500 })
      .catch(() => undefined);
    await world.runFor(3_000);
    world.network.heal();
    await world.runFor(8_000);
    expect(inputs()).toEqual([]);
  });

  it("gets a job of a type whose only slot became free during its poll", async () => {
    const { world, add, handler, sleep, inputs, startWorker } = await startIdle();
    handler.run = () => sleep(100);
    startWorker("w1", { concurrency: 1 });
    await add("a");
    await add("b");
    await world.runFor(300);
    await add("c");
    await world.runFor(50);
    expect(inputs()).toEqual(["a", "b", "c"]);
  });

  it.each([
    ["closes", 100],
    ["is killed", 100],
    ["loses power", 1_100],
  ])("is given no job after it %s", async (event, delayMs) => {
    const { world, add, get, startWorker } = await startIdle();
    const { worker, process } = startWorker("w1");
    await world.runFor(200);
    if (event === "closes") void worker.close();
    else if (event === "is killed") process.kill({ resetConnections: true });
    else process.crash();
    await world.runFor(delayMs);
    const id = await add("a");
    await world.runFor(100);
    expect(await get(id)).toMatchObject({ state: "waiting", attempts: 0 });
  });

  it("is given no job after it is killed, if a follower forwards its poll", async () => {
    const { world, add, get, startWorker, leaderProcess } = await startIdle();
    const { process } = startWorker("w1");
    world.network.partition(["w1"], [leaderProcess().name]);
    await world.runFor(5_200);
    process.kill({ resetConnections: true });
    await world.runFor(50);
    const id = await add("a");
    await world.runFor(100);
    expect(await get(id)).toMatchObject({ state: "waiting", attempts: 0 });
  });

  it.each(["leader", "follower"] as const)("does not delay the close of a %s", async (role) => {
    const shop = await startShop({}, { worker: false, ...defaultTiming });
    const { world, run, jobs, add, starts } = shop;
    const node = shop[role]();
    shop.startWorker("w1");
    const others = shop.nodes.filter((one) => one !== node).map(({ cluster }) => `n${cluster.id}`);
    world.network.partition(["w1"], others);
    await world.runFor(5_200);
    world.network.heal();
    const startedAt = world.now();
    await run(node.close());
    expect(world.now() - startedAt).toBeLessThan(100);
    await run(jobs.wait(await add("a")));
    expect(starts).toMatchObject([{ attempt: 1 }]);
  });

  it("recovers a claim whose follower closed before it responded", async () => {
    const { world, run, jobs, add, starts, startWorker, nodes, follower } = await startIdle();
    const node = follower();
    const others = nodes.filter((one) => one !== node).map(({ cluster }) => `n${cluster.id}`);
    startWorker("w1");
    world.network.partition(["w1"], others);
    await world.runFor(5_200);
    world.network.heal();
    world.network.isolate(`n${node.cluster.id}`);
    const id = await add("a");
    expect([starts, await run(jobs.get(id))]).toMatchObject([[], { state: "active" }]);
    world.network.heal();
    await run(node.close());
    await run(jobs.wait(id));
    expect(starts).toMatchObject([{ attempt: 1 }]);
  });

  it("hands back a job that it was given while it began to close", async () => {
    const { world, run, jobs, get, inputs, startWorker, getLastIndex } = await startIdle();
    const { client } = startWorker("w1");
    await world.runFor(200);
    const before = getLastIndex();
    const id = jobs.enqueue("work", "a");
    await world.runUntil(() => getLastIndex() > before);
    await run(client.close());
    expect([inputs(), await get(await id)]).toMatchObject([[], { state: "waiting", attempts: 0 }]);
  });

  it("recovers a claim whose response was lost with the leader", async () => {
    const shop = await startIdle();
    const { world, run, jobs, starts, leader, getLastIndex } = shop;
    shop.startWorker("w1");
    await world.runFor(200);
    const before = getLastIndex();
    const id = jobs.enqueue("work", "a");
    await world.runUntil(() => shop.follower().cluster.status().lastIndex > before);
    shop.crash(leader().cluster.id);
    await run(jobs.wait(await run(id)));
    expect(starts).toMatchObject([{ attempt: 1 }]);
  });
});
