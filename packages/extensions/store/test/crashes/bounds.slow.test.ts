import { describe, expect, it } from "vitest";
import type { TimerRetryOptions } from "../../src/definition/timers.ts";
import { defineStore, table } from "../../src/index.ts";
import { type Host, startSupervised } from "./supervised.ts";

type Death = "exit" | "abort";

async function start(options: TimerRetryOptions = {}) {
  const retries = { retryDelayMs: 100, ...options };
  const seen = { attempts: [] as number[], finished: [] as number[], spentAtNote: 0 };
  const faults: { onElected?: Death; crashes: number } = { crashes: 0 };
  const define = (host: Host) =>
    defineStore({
      name: "crashes",
      tables: { notes: table<true>() },
      onElected: () => faults.onElected && host[faults.onElected](),
      commands: {
        die: (_, how: Death) => host[how](),
        note({ db }, key: string) {
          seen.spentAtNote = cluster.state.spentMs;
          db.notes.set(key, true);
        },
        append({ db }, key: string) {
          if (faults.crashes-- > 0) host.abort();
          db.notes.set(`${db.notes.range().length} ${key}`, true);
        },
        slow: () => host.spend(10),
        later({ schedule }, timers: [command: string, input: unknown, afterMs: number][]) {
          for (const [index, [command, input, afterMs]] of timers.entries())
            schedule({ key: `${index}`, afterMs }, command as "note", input as string);
        },
        send({ enqueue }, names: ("crash" | "innocent" | "hang")[]) {
          for (const name of names) enqueue(name);
        },
      },
      queries: {
        die: (_, how: Death) => host[how](),
        notes: ({ db }) => db.notes.range().map(({ key }) => key),
        dead: ({ jobs }) =>
          jobs.status().flatMap(({ name }) => jobs.list({ name, state: "failed" }).jobs),
      },
      jobs: {
        crash: {
          ...retries,
          async run(_: undefined, { attempt }) {
            seen.attempts.push(attempt);
            await host.sleep(20);
            host.abort();
          },
        },
        innocent: {
          ...retries,
          async run(_: undefined, { attempt }) {
            await host.sleep(100);
            seen.finished.push(attempt);
          },
        },
        hang: {
          ...retries,
          run(_: undefined, { attempt }) {
            seen.attempts.push(attempt);
            return host.sleep(20_000);
          },
        },
      },
    });
  const cluster: Awaited<ReturnType<typeof startSupervised<ReturnType<typeof define>>>> =
    await startSupervised(define, retries);
  return { ...cluster, ...cluster.client, seen, faults };
}

describe("a job that ends its process", () => {
  it.each([
    [1, [1, 2, 3]],
    [4, [1, 2, 3, 4]],
  ])("becomes a dead letter, unlike those beside it (maxAttempts %i)", async (max, attempts) => {
    const { world, run, commands, queries, seen, state } = await start({ maxAttempts: max });
    await run(commands.send(["innocent", "crash", "innocent", "innocent"]));
    await world.runFor(30_000);
    expect(await run(queries.dead())).toMatchObject([
      { name: "crash", attempts: attempts.length, error: { code: "OCTOPII_STORE_LEASE_LOST" } },
    ]);
    expect([seen.attempts, state.deaths]).toEqual([attempts, attempts.length]);
    expect(seen.finished).toHaveLength(3);
  });
});

it("does not count a job's attempt that close() aborts", async () => {
  const { world, run, commands, seen, state, deploy } = await start({ maxAttempts: 1 });
  await run(commands.send(["hang"]));
  await world.runFor(100);
  // Any node may run the job, so each round closes all of them in turn.
  for (let i = 0; i < 3; i++) {
    await deploy(state.define);
    await world.runFor(1_000);
  }
  expect(seen.attempts.length).toBeGreaterThanOrEqual(4);
  expect(new Set(seen.attempts)).toEqual(new Set([1]));
});

it.each([1, 10])(
  "fires interrupted timers in order, and counts no failure (maxAttempts %i)",
  async (maxAttempts) => {
    const { world, run, commands, queries, faults } = await start({ maxAttempts });
    faults.crashes = 3;
    await run(
      commands.later([
        ["append", "a", 50],
        ["append", "b", 100],
      ]),
    );
    await world.runFor(5_000);
    expect([await run(queries.notes()), await run(queries.dead())]).toEqual([["0 a", "1 b"], []]);
  },
);

describe.each([
  { how: "exit", calls: 1, timers: 1, attempts: 3, elections: 1, steps: 0 },
  { how: "abort", calls: 2, timers: 11, attempts: 10, elections: 10, steps: 11 },
] as const)("a handler that calls $how()", ({ how, calls, timers, attempts, elections, steps }) => {
  const code = how === "exit" ? "OCTOPII_HANDLER_FAILED" : "OCTOPII_UNAVAILABLE";

  it.each(["commands", "queries"] as const)(
    "ends a bounded number of nodes in %s",
    async (kind) => {
      const cluster = await start();
      const call = cluster.run(cluster[kind].die(how));
      await expect(call).rejects.toMatchObject({ code, outcome: "failed" });
      await cluster.run(cluster.commands.note("later"));
      expect(cluster.state.deaths).toBe(calls);
    },
  );

  it("becomes a dead letter as a timer, while the timers beside it fire", async () => {
    const { world, run, commands, queries, state } = await start({ maxAttempts: 3 });
    await run(
      commands.later([
        ["note", "a", 50],
        ["die", how, 50],
        ["note", "b", 50],
      ]),
    );
    await world.runFor(10_000);
    expect(await run(queries.dead())).toMatchObject([{ name: "timer:die", attempts }]);
    expect([await run(queries.notes()), state.deaths]).toEqual([["a", "b"], timers]);
  });

  it("leaves the cluster with a leader as onElected", async () => {
    const { run, commands, state, faults, restartLeader } = await start();
    faults.onElected = how;
    await restartLeader();
    await run(commands.note("later"));
    expect(state.deaths).toBe(elections);
  });

  it("fails as a migration step, until a corrected one is deployed", async () => {
    const { world, run, queries, state, deploy } = await start();
    const parts = { name: "crashes", version: 2, queries: { notes: () => [] } };
    await deploy((host) =>
      defineStore({ ...parts, migrations: { 2: { from: {}, step: () => host[how]() } } }),
    );
    await world.runFor(20_000);
    await expect(run(queries.notes())).rejects.toMatchObject({
      code: "OCTOPII_STORE_MIGRATION_FAILED",
    });
    await deploy(() =>
      defineStore({ ...parts, migrations: { 2: { from: {}, step: () => null } } }),
    );
    await world.runFor(2_000);
    // The first upgraded follower runs the step in its trial, and then ten leaders run it.
    expect([await run(queries.notes()), state.deaths]).toEqual([[], steps]);
  });
});

it("fires a timer on time behind a backlog of another command's slow timers", async () => {
  const { world, run, commands, queries, seen } = await start();
  const backlog = Array.from({ length: 500 }, () => ["slow", null, 50] as [string, null, number]);
  await run(commands.later([...backlog, ["note", "a", 51]]));
  await world.runFor(2_000);
  expect(await run(queries.notes())).toEqual(["a"]);
  expect(seen.spentAtNote).toBeLessThan(150);
});

describe("onDeadLetter", () => {
  const refuse = () => Promise.reject(new Error("Refused"));

  // Three leaders lose the job as its workers, ten run the command, and ten run its timer.
  it.each([
    ["exit", 0],
    ["abort", 23],
  ] as const)("stops a command that calls %s within %d crashes", async (how, maxDeaths) => {
    const { world, run, client, state } = await startSupervised(
      (host) =>
        defineStore({
          name: "hooks",
          commands: { die: () => host[how]() },
          jobs: { deliver: { maxAttempts: 1, leaseMs: 1_000, onDeadLetter: "die", run: refuse } },
        }),
      { retryDelayMs: 10 },
    );
    await run(client.jobs.enqueue("deliver"));
    await world.runFor(100_000);
    expect(state.deaths).toBeLessThanOrEqual(maxDeaths);
    expect(await run(client.jobs.status())).toMatchObject([
      { name: "deliver", counts: { failed: 1 } },
      { name: "timer:die", counts: { failed: 1 } },
    ]);
  });
});
