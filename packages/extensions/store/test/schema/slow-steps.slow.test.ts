import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it, vi } from "vitest";
import { defineLedger, scale } from "./ledger.ts";

type Step = ReturnType<typeof scale>;
/** `block` stops the node that runs the step, as slow synchronous code does. */
type CreateStep = (block: (ms: number) => void) => Step;

/** Six steps convert the rows. */
const total = 28;
const migrated = { version: 2, total };

const slowScale =
  (ms: number): CreateStep =>
  (block) =>
  (context, cursor) => {
    block(ms);
    return scale()(context, cursor);
  };

/** Slow from the third step on, which no trial reaches. */
const slowLater =
  (ms: number): CreateStep =>
  (block) =>
  (context, cursor) => {
    if (context.db.rows.get("109")?.version === 2) block(ms);
    return scale()(context, cursor);
  };

async function start(size: number) {
  const cluster = await startCluster(defineLedger(1), {
    size,
    options: { tickMs: 100, requestTimeoutMs: 2_000 } as never,
    simulation: { transport: {} },
  });
  const { node, world, run, leader, getProcess } = cluster;
  for (let row = 0; row < total; row++) await run(leader().commands.add(`${100 + row}`));
  const ids = Array.from({ length: size }, (_, index) => index + 1);
  /** The terms in which a step has blocked the leader, once for each time. */
  const blockedTerms: number[] = [];
  const spentMs = new Map<number, number>();
  // Simulated time stands still during a step. So the node's clock runs ahead until the step has
  // returned, and the process is then paused until the simulation has caught up.
  const block = (id: number, ms: number): void => {
    const process = getProcess(id);
    if (node(id).cluster.isLeader) blockedTerms.push(node(id).cluster.status().term);
    const isBlocked = spentMs.has(id);
    spentMs.set(id, (spentMs.get(id) ?? 0) + ms);
    if (isBlocked) return;
    const now = process.clock.now();
    const spy = vi.spyOn(process.clock, "now");
    spy.mockImplementation(() => now + (spentMs.get(id) ?? 0));
    const resume = (): void => {
      spy.mockRestore();
      spentMs.delete(id);
      process.resume();
    };
    process.pause();
    world.scheduler().setTimer(0, () => world.scheduler().setTimer(spentMs.get(id) ?? 0, resume));
  };
  const readAlarm = (id: number) =>
    node(id)
      .cluster.status()
      .alarms.find(({ type }) => type === "deployStuck")?.message;
  const isReady = (id: number) => !node(id).cluster.status().cannotUseState;
  const waitUntil = (isDone: () => boolean) => world.runUntil(isDone, { withinMs: 90_000 });
  const deploy = async (id: number, createStep: CreateStep): Promise<void> => {
    await waitUntil(() => !spentMs.has(id));
    await cluster.restart(id, defineLedger(2, { 2: createStep((ms) => block(id, ms)) }));
    await waitUntil(() => !spentMs.has(id) && (isReady(id) || readAlarm(id) !== undefined));
  };
  const deployMajority = async (createStep: CreateStep): Promise<void> => {
    for (const id of ids.slice(0, (size + 1) / 2)) await deploy(id, createStep);
  };
  const readTotal = (id = 1) => run(node(id).queries.total(undefined, { timeoutMs: 60_000 }));
  const checks = { blockedTerms, readAlarm, isReady, waitUntil, readTotal };
  return { ...cluster, ...checks, deploy, deployMajority };
}

describe.each([1, 3, 5])("a migration on %i nodes", (size) => {
  it("finishes under one leader if every step is slow", async () => {
    const { deployMajority, readTotal, blockedTerms } = await start(size);
    await deployMajority(slowScale(4_000));
    expect(await readTotal()).toEqual(migrated);
    expect(new Set(blockedTerms).size).toBe(1);
  });

  it("loses at most one leader if its later steps are slow", async () => {
    const { deployMajority, readTotal, blockedTerms } = await start(size);
    await deployMajority(slowLater(4_000));
    expect(await readTotal()).toEqual(migrated);
    expect(new Set(blockedTerms).size).toBe(Math.min(size, 2));
  });

  it("reports a later step that is too slow, and continues with a faster one", async () => {
    const { deployMajority, deploy, waitUntil, readAlarm, readTotal, world } = await start(size);
    await deployMajority(slowLater(12_500));
    await waitUntil(() => readAlarm(1) !== undefined);
    expect(readAlarm(1)).toMatch(/did not return within \d+ ms.*smaller pages/);
    await deploy(1, slowLater(3_000));
    await world.runFor(15_000);
    expect(await readTotal()).toEqual(migrated);
  });
});

const skipFailedRows: CreateStep = (block) => (context, cursor) => {
  block(7_000);
  try {
    return scale()(context, cursor);
  } catch {
    return undefined;
  }
};

const repeatFirstPage: CreateStep = (block) => (context, cursor?: number) => {
  block(2_000);
  scale()(context, undefined as never);
  return (cursor ?? 0) + 1;
};

it.each([
  ["is too slow", slowScale(7_000)],
  ["catches the error of its time limit", skipFailedRows],
  ["is slow and repeats its rows", repeatFirstPage],
])("stops a deploy at its first node if a step %s", async (_, createStep) => {
  const { deploy, isReady, readAlarm, readTotal } = await start(3);
  await deploy(1, createStep);
  expect(isReady(1)).toBe(false);
  expect(readAlarm(1)).toContain("did not return within 6000 ms");
  expect(await readTotal(2)).toEqual({ version: 1, total });
});

it("continues on another node if the leader crashes in a slow step", async () => {
  const { deployMajority, waitUntil, blockedTerms, node, crash, readTotal } = await start(3);
  await deployMajority(slowScale(3_000));
  await waitUntil(() => blockedTerms.length >= 5);
  const id = node(1).cluster.isLeader ? 1 : 2;
  crash(id);
  expect(await readTotal(3 - id)).toEqual(migrated);
});
