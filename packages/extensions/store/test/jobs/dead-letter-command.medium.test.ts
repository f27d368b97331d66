import { asClient, getSystem, members } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, expectTypeOf, it } from "vitest";
import { z } from "zod";
import {
  type CommandContext,
  connect,
  type DeadLetter,
  type defineModule,
  defineStore,
  RetryAfterError,
  type StoreNodeOptions,
  table,
  UnrecoverableError,
} from "../../src/index.ts";
import { hang } from "./shop.ts";

const tables = { failures: table<unknown>() };
const refuse = () => Promise.reject(new Error("Refused"));

/** Starts a cluster whose job runs `deliver`, and whose command ends by calling `after`. */
async function start(
  deliver: (input: string) => unknown,
  after?: (context: CommandContext<typeof tables>, letter: DeadLetter<string>) => unknown,
  options: Partial<StoreNodeOptions> = {},
) {
  const definition = defineStore({
    name: "hooks",
    tables,
    commands: {
      record: {
        access: "internal",
        run(context: CommandContext<typeof tables>, letter: DeadLetter<string>) {
          context.db.failures.set(letter.id, letter);
          return after?.(context, letter);
        },
      },
    },
    queries: { read: ({ db, jobs }, id: string) => [jobs.get(id)?.state, db.failures.get(id)] },
    jobs: {
      deliver: {
        maxAttempts: 2,
        timeoutMs: 2_000,
        retryDelayMs: 10,
        leaseMs: 1_000,
        maxRetryAfterMs: 0,
        onDeadLetter: "record",
        run: deliver,
      },
    },
  });
  const cluster = await startCluster(definition, { options });
  const { run, leader } = cluster;
  const read = (id: string) => run(leader().queries.read(id));
  return {
    ...cluster,
    definition,
    read,
    add: () => run(leader().jobs.enqueue("deliver", "a")),
    /** Returns the first state in which the job has failed, or its command has written. */
    async readEnding(id: string) {
      const results = leader().live.read(id);
      for (;;) {
        const { result } = (await run(results.next())).value as { result: unknown[] };
        if (result[0] === "failed" || result[1] !== undefined) return result;
      }
    },
  };
}

describe("onDeadLetter", () => {
  it.each([
    ["the last error", refuse, /Refused/],
    ["a timeout", hang, /2000 ms/],
    ["UnrecoverableError", () => Promise.reject(new UnrecoverableError("Gone")), /Gone/],
    ["RetryAfterError", () => Promise.reject(new RetryAfterError(100)), /retry after/],
  ])("commits with the dead letter after %s", async (_, deliver, message) => {
    const { add, readEnding } = await start(deliver);
    const id = await add();
    const error = expect.stringMatching(message);
    expect(await readEnding(id)).toEqual(["failed", { id, input: "a", error }]);
  });

  it("commits with the dead letter of a job that crashes its workers", async () => {
    let starts = 0;
    const deliver = () => {
      starts++;
      return hang();
    };
    const { world, definition, add, readEnding } = await start(deliver, undefined, {
      worker: false,
    });
    const id = await add();
    const addresses = members.map(({ address }) => address);
    for (const attempt of [1, 2, 3]) {
      const process = world.process(`worker${attempt}`, { identity: asClient() });
      connect<typeof definition>({ addresses }, getSystem(process)).jobs.startWorker(definition);
      await world.runUntil(() => starts === attempt);
      process.crash();
    }
    expect(await readEnding(id)).toMatchObject([
      "failed",
      { error: expect.stringMatching(/lease/) },
    ]);
  });

  it.each<[string, Parameters<typeof start>[1]]>([
    ["throws", () => JSON.parse("{")],
    ["rejects", ({ reject }) => reject("NO")],
    ["writes too much", ({ db }) => db.failures.set("large", new Uint8Array(70_000))],
  ])("records the dead letter if the command %s", async (_, after) => {
    const options = { maxEntryBytes: 65_536, timers: { maxAttempts: 1 } };
    const { world, run, leader, add, readEnding } = await start(refuse, after, options);
    const id = await add();
    expect(await readEnding(id)).toEqual(["failed", undefined]);
    await world.runFor(1_000);
    const { jobs } = await run(leader().jobs.list({ name: "timer:record", state: "failed" }));
    expect(jobs).toMatchObject([{ input: { id } }]);
  });

  it("retries a failed command, unless its job is retried first", async () => {
    let isBroken = true;
    const failIfBroken = () => {
      if (isBroken) throw new Error("Broken");
    };
    const { world, run, leader, add, read } = await start(failIfBroken, failIfBroken);
    const [left, retried] = [await add(), await add()];
    await world.runFor(300);
    isBroken = false;
    await run(leader().jobs.retry(retried));
    await world.runFor(3_000);
    expect(await read(left)).toMatchObject(["failed", { id: left }]);
    expect(await read(retried)).toEqual(["completed", undefined]);
  });

  it("lets the commands of jobs that fail together change their type and group", async () => {
    const group = { id: "tenant", concurrency: 8 };
    const { world, run, leader } = await start(
      (input) => input === "fallback" || Promise.reject(new UnrecoverableError("Gone")),
      ({ jobs, enqueue }, { id }) => {
        jobs.delete(id);
        enqueue("deliver", "fallback", { group });
      },
    );
    const { jobs } = leader();
    await run(
      Promise.all(Array.from({ length: 20 }, () => jobs.enqueue("deliver", "a", { group }))),
    );
    await world.runFor(3_000);
    const counts = { completed: 20, failed: 0, active: 0, waiting: 0, blocked: 0 };
    expect(await run(jobs.status())).toMatchObject([{ counts }]);
  });

  it("commits with the dead letter of an input that a newer schema rejects", async () => {
    const { run, leader, powerCycle, definition, readEnding } = await start(hang);
    const id = await run(leader().jobs.enqueue("deliver", "a", { delayMs: 5_000 }));
    const deliver = { input: z.number(), onDeadLetter: "record", run: hang };
    await powerCycle([1, 2, 3], 0, { ...definition, release: 2, jobs: { deliver } } as never);
    const error = expect.stringContaining("expected number");
    expect(await readEnding(id)).toEqual(["failed", { id, input: "a", error }]);
  });

  it("commits with the dead letter at the quota", async () => {
    const { add, readEnding } = await start(
      hang,
      ({ db }, { id }) => db.failures.set(`${id} details`, new Uint8Array(30_000)),
      { maxDataBytes: 20_000 },
    );
    const id = await add();
    expect(await readEnding(id)).toMatchObject(["failed", { id }]);
    await expect(add()).rejects.toMatchObject({ code: "OCTOPII_NO_SPACE" });
  });

  it("runs after the deploy if only a follower's release names it", async () => {
    const { world, run, definition, restart, leader, follower, add, read } = await start(refuse);
    const older = defineStore({
      name: "hooks",
      jobs: { deliver: { maxAttempts: 1, run: refuse } },
    });
    const olderId = follower().cluster.id;
    await restart(olderId, older);
    await world.runFor(1_000);
    await run(leader().cluster.transferLeadership(olderId));
    await world.runFor(1_000);
    const id = await add();
    await world.runFor(1_000);
    expect(await run(leader().jobs.get(id))).toMatchObject({ state: "failed" });
    await restart(olderId, definition);
    await world.runFor(12_000);
    expect(await read(id)).toMatchObject(["failed", { id }]);
  });

  it("runs after a migration during which an older worker reports the failure", async () => {
    let fail: ((error: Error) => void) | undefined;
    const deliver = () =>
      new Promise((_, reject) => {
        fail = reject;
      });
    const cluster = await start(deliver, undefined, { worker: false });
    const { world, definition, restart, add, read } = cluster;
    const addresses = members.map(({ address }) => address);
    const process = world.process("worker", { identity: asClient() });
    connect<typeof definition>({ addresses }, getSystem(process)).jobs.startWorker(definition);
    const id = await add();
    await world.runFor(100);
    const next = defineStore({
      name: "hooks",
      include: [definition],
      version: 2,
      migrations: {
        2: {
          from: {},
          step({ db, jobs }, step = 0) {
            fail?.(new UnrecoverableError("Gone"));
            if (jobs.get(id)?.state !== "failed") return step + 1;
            // This would erase the write of a command that ran during the migration.
            db.failures.delete(id);
            return undefined;
          },
        },
      },
    });
    for (const member of members) await restart(member.id, next);
    await world.runFor(3_000);
    expect(await read(id)).toMatchObject(["failed", { id }]);
  });

  it("must name a command that accepts the dead letter", () => {
    const jobs = { send: { onDeadLetter: "record", run: (to: string) => to } } as const;
    expect(() => defineStore({ name: "a", jobs })).toThrow("must be the name of a command");
    type Mistake<Command> = ThisParameterType<
      typeof defineModule<
        [],
        typeof tables,
        { record: Command },
        object,
        never,
        object,
        object,
        never,
        object,
        typeof jobs
      >
    >;
    type WithSchema<Input> = { input: z.ZodType<Input, Input>; run(): void };
    type Message = "commands.record must accept the DeadLetter { id, input, error } of jobs.send";
    expectTypeOf<Mistake<WithSchema<DeadLetter<string>>>>().toBeUnknown();
    expectTypeOf<Mistake<WithSchema<{ input: string }>>>().toEqualTypeOf<Message>();
    expectTypeOf<Mistake<(_: never, to: string) => void>>().toEqualTypeOf<Message>();
    expectTypeOf<
      Mistake<(_: never, letter: DeadLetter<number>) => void>
    >().toEqualTypeOf<Message>();
  });
});
