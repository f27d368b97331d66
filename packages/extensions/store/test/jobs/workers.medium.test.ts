import { describe, expect, it } from "vitest";
import { hang, startShop } from "./shop.ts";

const startWithoutWorkers = () => startShop({}, { worker: false });

describe("workers", () => {
  it("leave a job that none of them knows queued, with a warning", async () => {
    const { world, run, jobs, add, logs, startWorker } = await startWithoutWorkers();
    startWorker("w1", { names: ["other"] });
    const id = await add("abcd");
    await world.runFor(11_000);
    expect(logs).toContain("Jobs are waiting, but no worker claims them");
    startWorker("w2");
    expect(await run(jobs.wait(id))).toBe(4);
  });

  it("run a crashed worker's job again within seconds", async () => {
    const { world, run, jobs, starts, handler, startWorker } = await startWithoutWorkers();
    handler.run = hang;
    const { process } = startWorker("w1", { concurrency: 1 });
    await run(Promise.all(["a", "backlog"].map((input) => jobs.enqueue("work", input))));
    await world.runFor(8_000);
    process.kill();
    const killedAt = world.now();
    await world.runFor(5_300);
    startWorker("w2", { concurrency: 1 });
    await world.runUntil(() => starts.length === 2);
    expect(world.now() - killedAt).toBeLessThan(5_500);
    expect(starts).toMatchObject([1, 2].map((attempt) => ({ input: "a", attempt })));
  });

  it("commit one completion of a job, and refuse that of a stale worker", async () => {
    const shop = await startWithoutWorkers();
    const { world, run, client, jobs, add, handler, sleep, startWorker } = shop;
    const errors: unknown[] = [];
    handler.run = async (order, { complete, attempt }) => {
      await sleep(attempt === 1 ? 7_000 : 4_000);
      await complete.pay("declined").catch((error) => errors.push(error.code));
      await complete.pay(order).catch((error) => errors.push(error.code));
    };
    const { process } = startWorker("w1");
    const id = await add("order");
    await world.runFor(500);
    process.pause();
    startWorker("w2");
    await world.runFor(6_000);
    process.resume();
    expect(await run(jobs.wait(id))).toBe(42);
    expect(errors).toEqual(["OCTOPII_STORE_LEASE_LOST", "OCTOPII_STORE_LEASE_LOST", "DECLINED"]);
    expect(await run(client.queries.payments("order"))).toBe(1);
  });

  it.each([
    ["one leader", 1],
    ["the quorum", 2],
  ])("rerun nothing after the loss of %s", async (_, count) => {
    const shop = await startWithoutWorkers();
    const { world, run, jobs, add, starts, handler, sleep, leader, follower } = shop;
    handler.run = () => sleep(25_000);
    shop.startWorker("w1");
    const id = await add("a");
    await world.runFor(1_000);
    const lost = [leader(), follower()].slice(0, count).map((node) => `n${node.cluster.id}`);
    for (const name of lost) world.process(name).pause();
    await world.runFor(15_000);
    for (const name of lost) world.process(name).resume();
    await run(jobs.wait(id));
    expect(starts).toMatchObject([{ attempt: 1, signal: { aborted: false } }]);
    handler.run = () => "after";
    expect(await run(jobs.wait(await add("b")))).toBe("after");
  });

  it("abort a job whose lease ended during a partition once they reach the leader", async () => {
    const { world, add, starts, handler, startWorker } = await startWithoutWorkers();
    handler.run = hang;
    startWorker("w1");
    await add("a");
    await world.runFor(100);
    world.network.isolate("w1");
    startWorker("w2");
    await world.runFor(7_000);
    world.network.heal();
    await world.runFor(3_000);
    const codes = starts.map(({ signal }) => signal.reason?.code);
    expect(codes).toEqual(["OCTOPII_STORE_LEASE_LOST", undefined]);
  });

  it("finish their jobs on close(), and hand back the slow ones without an attempt", async () => {
    const shop = await startWithoutWorkers();
    const { world, run, add, get, starts, handler, sleep, startWorker } = shop;
    handler.run = (input) => (input === "quick" ? sleep(500) : hang());
    const { client } = startWorker("w1", { closeTimeoutMs: 1_000 });
    const [quick, slow] = [await add("quick"), await add("slow")];
    await world.runFor(100);
    await run(client.close());
    expect(await get(quick)).toMatchObject({ state: "completed" });
    expect(await get(slow)).toMatchObject({ state: "waiting", attempts: 0 });
    expect(starts.map(({ signal }) => signal.aborted)).toEqual([false, true]);
  });

  it("close without a quorum soon after their jobs have ended", async () => {
    const { world, run, add, handler, sleep, startWorker } = await startWithoutWorkers();
    handler.run = () => sleep(500);
    const { worker } = startWorker("w1", { closeTimeoutMs: 60_000 });
    await add("a");
    await world.runFor(100);
    for (const name of ["n1", "n2", "n3"]) world.process(name).pause();
    const closedAt = world.now();
    await run(worker.close());
    expect(world.now() - closedAt).toBeLessThan(7_000);
  });

  it("lose no job while all nodes restart", async () => {
    const { world, run, jobs, handler, sleep, restart, client } = await startShop({
      concurrency: 4,
    });
    handler.run = async (order, { complete }) => sleep(150).then(() => complete.pay(order));
    await run(Promise.all(Array.from({ length: 60 }, () => jobs.enqueue("work", "order"))));
    for (const id of [1, 2, 3]) {
      await world.runFor(300);
      await restart(id);
    }
    await world.runFor(10_000);
    expect(await run(client.queries.payments("order"))).toBe(60);
  });
});

it("a worker with many slots fills them with one call, and never exceeds them", async () => {
  const { world, run, jobs, starts, handler, sleep, startWorker } = await startWithoutWorkers();
  let [running, peak] = [0, 0];
  handler.run = async () => {
    peak = Math.max(peak, ++running);
    await sleep(50);
    running--;
  };
  await run(Promise.all(Array.from({ length: 250 }, () => jobs.enqueue("work", "a"))));
  startWorker("w1", { concurrency: 64 });
  await world.runFor(1_000);
  const firstCall = starts.filter(({ at }) => at === starts[0]?.at);
  expect([firstCall.length, peak, starts.length]).toEqual([64, 64, 250]);
});

it("a distant worker hands back all its jobs, although that takes over a second", async () => {
  const { world, run, jobs, starts, handler, startWorker } = await startWithoutWorkers();
  handler.run = hang;
  await run(Promise.all(Array.from({ length: 600 }, () => jobs.enqueue("work", "a"))));
  const { worker } = startWorker("w1", { concurrency: 600, closeTimeoutMs: 100 });
  await world.runUntil(() => starts.length === 600);
  world.network.configure({ minDelayMs: 50 });
  await run(worker.close());
  await world.runFor(500);
  const status = await run(jobs.status());
  expect(status.find(({ name }) => name === "work")?.counts).toMatchObject({ waiting: 600 });
});
