import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import { defineStore, type StoreDefinition, type StoreNodeOptions, table } from "../src/index.ts";
import { defineLedger, scale } from "./schema/ledger.ts";

const minuteMs = 60_000;

/** A long tick makes simulated minutes cheap. */
async function start<D extends StoreDefinition>(
  definition: D,
  size = 1,
  options: Partial<StoreNodeOptions> = {},
) {
  const cluster = await startCluster<D>(definition, {
    size,
    options: { tickMs: 500, ...options } as never,
    simulation: { transport: {} },
  });
  /** Returns the alarms of all nodes after `ms`. */
  const runFor = async (ms: number): Promise<string[]> => {
    await cluster.world.runFor(ms);
    const alarms = cluster.nodes.flatMap((node) => node.cluster.status().alarms);
    return alarms.map(({ type, message }) => `${type}: ${message}`);
  };
  const countRaised = () => cluster.logs.filter((line) => line.endsWith("Alarm raised")).length;
  return { ...cluster, runFor, countRaised };
}

function defineMail() {
  const provider = { failuresLeft: 0 };
  const send = (): void => {
    if (provider.failuresLeft-- > 0) throw new Error("hunter2");
  };
  const definition = defineStore({
    name: "mail",
    commands: {
      remind: ({ schedule }, key: string) => schedule({ key, afterMs: 0 }, "send"),
      send,
    },
    jobs: {
      mail: send,
      once: { run: send, maxAttempts: 1 },
      webhook: { run: send, maxAttempts: 5, alarmOnFailure: false },
    },
  });
  return { provider, definition };
}

describe("jobsFailing", () => {
  const failing = (name: string) => [expect.stringMatching(`^jobsFailing: Jobs of type ${name} `)];

  it("lasts through an election, and until the jobs succeed", async () => {
    const { provider, definition } = defineMail();
    const { run, leader, runFor, crash, elect, countRaised } = await start(definition, 3);
    provider.failuresLeft = Infinity;
    for (let i = 0; i < 3; i++) await run(leader().jobs.enqueue("mail", undefined));
    expect(await runFor(5_000)).toEqual([]);
    expect(await runFor(10_000)).toEqual(failing("mail"));
    expect(String(await runFor(0))).not.toContain("hunter2");
    crash(leader().cluster.id);
    await elect();
    expect(await runFor(1_100)).toEqual(failing("mail"));
    provider.failuresLeft = 0;
    expect(await runFor(80_000)).toEqual([]);
    expect(countRaised()).toBe(2);
  });

  it("clears when the dead letters are deleted, although a delayed job remains", async () => {
    const { provider, definition } = defineMail();
    const { run, leader, runFor } = await start(definition);
    const { jobs } = leader();
    provider.failuresLeft = 3;
    await run(jobs.enqueue("once", undefined, { delayMs: 60 * minuteMs }));
    const ids = await run(Promise.all([1, 2, 3].map(() => jobs.enqueue("once", undefined))));
    expect(await runFor(minuteMs)).toEqual(failing("once"));
    for (const id of ids) await run(jobs.delete(id));
    expect(await runFor(13_000)).toEqual([]);
  });

  it("counts the dead letters of timers", async () => {
    const { provider, definition } = defineMail();
    const { run, leader, runFor } = await start(definition);
    provider.failuresLeft = Infinity;
    for (const key of "abc") await run(leader().commands.remind(key));
    expect(await runFor(10 * minuteMs)).toEqual(failing("timer:send"));
  });

  it("reports a rare job's dead letter until the next success, also after a restart", async () => {
    const { provider, definition } = defineMail();
    const { run, leader, runFor, restart } = await start(definition);
    const runNightly = async (failures: number): Promise<string[]> => {
      provider.failuresLeft = failures;
      await run(leader().jobs.enqueue("once", undefined));
      return runFor(65_000);
    };
    expect(await runNightly(0)).toEqual([]);
    expect(await runNightly(1)).toEqual(failing("once"));
    await restart(1, definition);
    expect(await runFor(80_000)).toEqual(failing("once"));
    expect(await runNightly(0)).toEqual([]);
  });

  it("does not return after a restart for failures that a success has followed", async () => {
    const { provider, definition } = defineMail();
    const { run, leader, runFor, restart } = await start(definition);
    provider.failuresLeft = 3;
    for (let i = 0; i < 4; i++) {
      await run(leader().jobs.enqueue("once", undefined));
      await runFor(2_000);
    }
    await restart(1, definition);
    expect(await runFor(80_000)).toEqual([]);
  });

  it("reports new dead letters among successes, until a minute after the last", async () => {
    const { provider, definition } = defineMail();
    const { run, leader, runFor, countRaised } = await start(definition);
    await runFor(2_000);
    for (let i = 0; i < 3; i++) {
      provider.failuresLeft = 1;
      await run(Promise.all([1, 2, 3].map(() => leader().jobs.enqueue("once", undefined))));
      expect(await runFor(50_000)).toEqual(failing("once"));
    }
    expect([await runFor(25_000), countRaised()]).toEqual([[], 1]);
  });

  it("ignores a type with alarmOnFailure: false, although none of its jobs succeeds", async () => {
    const { provider, definition } = defineMail();
    const { run, leader, runFor, countRaised } = await start(definition);
    provider.failuresLeft = Infinity;
    const id = await run(leader().jobs.enqueue("webhook", undefined));
    await runFor(2 * minuteMs);
    expect(await run(leader().jobs.get(id))).toMatchObject({ state: "failed" });
    expect(countRaised()).toBe(0);
  });

  it("ignores one failure, a short outage, and a minority of failures, if retried", async () => {
    const { provider, definition } = defineMail();
    const { run, leader, runFor, countRaised } = await start(definition);
    const send = async (count: number, failures: number, ms: number) => {
      provider.failuresLeft = failures;
      const ids = Array.from({ length: count }, () => leader().jobs.enqueue("mail", undefined));
      await run(Promise.all(ids));
      await runFor(ms);
    };
    await send(1, 1, 20_000);
    await send(10, 20, 20_000);
    for (let i = 0; i < 20; i++) await send(10, 3, 1_000);
    await runFor(20_000);
    expect(countRaised()).toBe(0);
  });
});

describe("jobsOverdue", () => {
  const overdue = [expect.stringMatching(/^jobsOverdue: Jobs of type mail /)];

  it("reports jobs without a worker, unless they are delayed or paused", async () => {
    const { run, leader, runFor } = await start(defineMail().definition, 1, { worker: false });
    const { jobs } = leader();
    await run(jobs.enqueue("once", undefined, { delayMs: 60 * minuteMs }));
    await run(jobs.enqueue("mail", undefined));
    expect(await runFor(55_000)).toEqual([]);
    expect(await runFor(10_000)).toEqual(overdue);
    await run(jobs.pause("mail"));
    expect(await runFor(13_000)).toEqual([]);
    expect(await runFor(17 * minuteMs)).toEqual([]);
  });

  it("reports an old backlog, unless a rate limit causes it", async () => {
    const limited = { run: () => undefined, rateLimit: { max: 1, durationMs: 10 * minuteMs } };
    let wait = (): Promise<void> => Promise.resolve();
    const mail = { run: () => wait(), concurrency: 1, timeoutMs: 5 * minuteMs, leaseMs: minuteMs };
    const definition = defineStore({ name: "mail", jobs: { limited, mail } });
    const { run, leader, runFor, sleep } = await start(definition);
    wait = () => sleep(2 * minuteMs);
    for (let i = 0; i < 10; i++)
      for (const name of ["mail", "limited"] as const)
        await run(leader().jobs.enqueue(name, undefined));
    expect(await runFor(15 * minuteMs)).toEqual([]);
    const alarms = await runFor(2 * minuteMs);
    expect(alarms).toEqual(overdue);
    expect(String(alarms)).not.toContain("limited");
    expect(await runFor(2 * minuteMs)).toEqual([]);
  });
});

describe("indexFailed", () => {
  it("names the index, and clears when the duplicate is deleted", async () => {
    const users = table<{ email: string }>();
    const define = (tables: { users: typeof users }) =>
      defineStore({
        name: "users",
        tables,
        commands: {
          add: ({ db }, key: string) => db.users.set(key, { email: "hunter2" }),
          remove: ({ db }, key: string) => db.users.delete(key),
        },
      });
    const { run, leader, restart, runFor } = await start(define({ users }));
    for (const key of "ab") await run(leader().commands.add(key));
    await restart(1, define({ users: users.unique("byEmail", ["email"]) }));
    const alarms = await runFor(25_000);
    expect(alarms).toEqual([expect.stringMatching(/^indexFailed: Index byEmail of table users /)]);
    expect(String(alarms)).not.toContain("hunter2");
    await run(leader().commands.remove("b"));
    expect(await runFor(15_000)).toEqual([]);
  });
});

describe("deployStuck", () => {
  it("reports a rolling deploy only after 15 minutes without progress", async () => {
    const define = (release: number) => defineStore({ name: "app", release });
    const { restart, runFor, countRaised } = await start(define(1), 3);
    await restart(1, define(2));
    await runFor(2 * minuteMs);
    await restart(2, define(2));
    await runFor(14 * minuteMs);
    expect(countRaised()).toBe(0);
    expect(await runFor(2 * minuteMs)).toEqual([
      expect.stringMatching(/^deployStuck: .*node 2 has 1-2, node 3 has 1-1\./),
    ]);
    await restart(3, define(2));
    expect(await runFor(20_000)).toEqual([]);
  });

  it("reports a failed migration without its error, and code that is too old", async () => {
    const { run, leader, restart, runFor } = await start(defineLedger(1));
    await run(leader().commands.add("a"));
    const fail = (): never => {
      throw new Error("hunter2");
    };
    await restart(1, defineLedger(2, { 2: scale(fail) }));
    const alarms = await runFor(25_000);
    expect(alarms).toEqual([expect.stringMatching(/^deployStuck: The migration .* 2 failed/)]);
    expect(String(alarms)).not.toContain("hunter2");
    await restart(1, defineLedger(2, { 2: scale() }));
    expect(await runFor(25_000)).toEqual([]);
    await restart(1, defineLedger(1));
    expect(await runFor(25_000)).toEqual([expect.stringMatching(/^deployStuck: .*version 2 or/)]);
  });
});
