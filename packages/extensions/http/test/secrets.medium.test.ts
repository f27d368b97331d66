// Plants a secret in the state, and makes each kind of application code fail with it. Each case
// also runs with `revealErrors`, which shows that its failure does quote the secret.

import { inspect } from "node:util";
import { noopLogger } from "@octopii/common";
import { createClient, defineStateMachine, Rejection, type StateMachine } from "@octopii/core";
import { connect, defineStore, table, UnrecoverableError } from "@octopii/store";
import {
  asClient,
  getSystem,
  members,
  startCluster,
  type TestCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { startCluster as startStores } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { toErrorResponse } from "../src/index.ts";

const secret = "sk_live_51Habc";
const addresses = members.map(({ address }) => address);
const show = (value: unknown): string =>
  inspect(value, { depth: null, showHidden: true, maxStringLength: null, maxArrayLength: null });

const schema = <T>(validate: (value: T) => unknown) => ({
  "~standard": {
    version: 1 as const,
    vendor: "test",
    types: undefined as { input: T; output: T } | undefined,
    validate: (value: unknown) => validate(value as T) as { value: T },
  },
});
/** Quotes the value in its message as Valibot does, and in its path as a record's schema does. */
const quoting = schema<string>((value) =>
  value === secret ? { issues: [{ message: `Received "${value}"`, path: [value] }] } : { value },
);

/** The ways in which a handler fails with a stored text. */
const faults = {
  parse: (text: string) => JSON.parse(text),
  cause(text: string) {
    throw new Error("Failed", { cause: new Error(text) });
  },
  string(text: string) {
    throw text;
  },
  property: (text: string) => (undefined as unknown as Record<string, unknown>)[text],
  result: (text: string) => ({
    get field() {
      throw new Error(text);
    },
  }),
};
type Fault = keyof typeof faults;
const faultNames = Object.keys(faults) as Fault[];

/** For a call that waits for a failed migration until its deadline, and so never gets its error. */
async function expectOutage(call: Promise<unknown>): Promise<void> {
  const error = await call.catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ code: expect.stringMatching(/UNAVAILABLE|TIMEOUT/) });
  expect(show([error, await toErrorResponse(error).text()])).not.toContain(secret);
}

describe.each([false, true])("with revealErrors: %s", (revealErrors) => {
  /** Returns the settings of a cluster, and the checks of its callers' errors and of its disks. */
  function observe() {
    const lines: Record<string, unknown>[] = [];
    const record = (fields: object) => void lines.push({ ...fields });
    const logger = { ...noopLogger, warn: record, error: record };
    const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
    onTestFinished(() => stderr.mockRestore());
    const findLines = (text: string) =>
      lines.filter(({ errorId, id }) => [errorId, id].some((one) => isIdIn(one, text)));
    const isIdIn = (id: unknown, text: string) => typeof id === "string" && text.includes(id);

    async function expectFailure(name: string, call: Promise<unknown>, code: string) {
      const error = await call.then(
        () => expect.unreachable(`${name} has succeeded`),
        (thrown: Error) => thrown,
      );
      if (revealErrors) return expect(show(error), name).toContain(secret);
      expect(error, name).toMatchObject({ code: `OCTOPII_${code}` });
      expect(show(error), name).not.toContain(secret);
      const body = await toErrorResponse(error).text();
      expect(body, name).not.toContain(secret);
      expect(show(findLines(error.message)), name).toContain(secret);
      const { errorId } = JSON.parse(body);
      if (!/JOB_FAILED|HALTED|SNAPSHOT|ALARM/.test(code))
        expect(error.message, name).toContain(errorId);
    }

    /** Fails if `work` adds the secret to a node's disk, which holds the replicated log. */
    async function expectCleanLog(cluster: Pick<TestCluster, "image" | "world">, work: Work) {
      const count = async () => {
        await cluster.world.runFor(500);
        const files = members.flatMap(({ id }) => [...cluster.image(id).values()]);
        return Buffer.concat(files).toString("latin1").split(secret).length - 1;
      };
      const before = await count();
      expect(before).toBeGreaterThanOrEqual(members.length);
      await work();
      expect((await count()) > before).toBe(revealErrors);
    }
    const settings = { options: { revealErrors }, dependencies: { logger } };
    return { settings, lines, expectFailure, expectCleanLog };
  }
  type Work = () => Promise<void>;

  const getClientSystem = ({ world }: Pick<TestCluster, "world">) =>
    getSystem(world.process("client", { identity: asClient() }));
  const first = (results: AsyncIterable<unknown>) => results[Symbol.asyncIterator]().next();

  it("covers the commands, queries, schemas and migrations of a typed machine", async () => {
    const fail = ({ key }: { key: string }, fault: Fault): unknown => faults[fault](key);
    const app = {
      name: "typed",
      state: { key: secret },
      commands: {
        fail,
        checked: { input: schema(() => JSON.parse(secret)), run: () => undefined },
        unstorable: (state: { key: string }) => void Reflect.set(state, state.key, Symbol()),
      },
      queries: { read: fail },
    };
    const machine = defineStateMachine(app);
    const { settings, lines, expectFailure, expectCleanLog } = observe();
    const cluster = await startCluster(machine.create, settings);
    const { run, leader, follower } = cluster;
    const client = createClient({ addresses }, getClientSystem(cluster));
    await expectCleanLog(cluster, async () => {
      for (const target of [leader(), follower(), client]) {
        const calls = machine.client(target);
        const check = (name: string, call: Promise<unknown>) =>
          expectFailure(name, run(call), "HANDLER_FAILED");
        for (const fault of faultNames) {
          await check(`command ${fault}`, calls.fail(fault));
          await check(`query ${fault}`, calls.read(fault));
          await check(`live ${fault}`, first(machine.live(target, "read", fault)));
        }
        await check("input schema", calls.checked(1));
        await check("unstorable value", calls.unstorable());
      }
    });

    const broken = { from: app.state, run: ({ key }: typeof app.state) => JSON.parse(key) };
    const next = defineStateMachine({ ...app, version: 2, migrations: { 2: broken } });
    for (const { id } of members) await cluster.restart(id, next.create);
    await cluster.world.runFor(5_000);
    for (const target of [leader(), follower(), client]) {
      const calls = next.client(target);
      for (const call of [calls.fail, calls.read]) await expectOutage(run(call("parse")));
    }
    expect(show(cluster.nodes.map((node) => node.status()))).not.toContain(secret);
    expect(show(lines.filter(({ err }) => /migration/.test(`${err}`)))).toContain(secret);
  });

  it("covers the queries and the halt of a hand-written machine", async () => {
    const create = (): StateMachine => ({
      apply: () => JSON.parse(secret),
      query: ([isAsync]) =>
        isAsync ? Promise.resolve(secret).then(JSON.parse) : JSON.parse(secret),
    });
    const { settings, expectFailure } = observe();
    const cluster = await startCluster(create, settings);
    const { run, leader, follower } = cluster;
    const targets = [leader(), follower(), createClient({ addresses }, getClientSystem(cluster))];
    for (const target of targets)
      for (const isAsync of [0, 1])
        await expectFailure("query", run(target.query(Uint8Array.of(isAsync))), "HANDLER_FAILED");
    await expectFailure("apply", run(leader().propose(Uint8Array.of(1))), "HALTED");
    await cluster.world.runFor(500);
    for (const target of targets) {
      const query = target.query(Uint8Array.of(0), { consistency: "stale" });
      await expectFailure("halted", run(query), "HALTED");
    }
  });

  it("covers the check of a full hand-written machine", async () => {
    const fail = () => JSON.parse(secret);
    const create = () => ({ apply: fail, query: fail, mayGrow: fail, getDataBytes: () => 2 });
    const { settings, expectFailure } = observe();
    const options = { revealErrors, maxDataBytes: 1 };
    const cluster = await startCluster(create, { ...settings, options });
    const client = createClient({ addresses }, getClientSystem(cluster));
    for (const target of [cluster.leader(), cluster.follower(), client]) {
      const command = cluster.run(target.propose(Uint8Array.of(1)));
      await expectFailure("mayGrow", command, "HANDLER_FAILED");
    }
  });

  const parse = () => JSON.parse(secret);
  it.each<[string, () => unknown]>([
    ["call", parse],
    ["promise", async () => parse()],
    ["chunks", () => Iterator.from([0]).map(parse)],
    ["view", () => ({ chunks: Iterator.from([0]).map(parse) })],
  ])("covers the digest and the snapshot's %s of a hand-written machine", async (_, fail) => {
    let isBroken = false;
    const create = (): StateMachine => ({
      apply: (command) => command,
      query: (request) => request,
      digest: () => (isBroken ? parse() : ""),
      snapshot: () => (isBroken ? (fail() as never) : []),
      restore: async (chunks) => void (await Array.fromAsync(chunks)),
    });
    const { settings, expectFailure } = observe();
    const { run, world, leader } = await startCluster(create, settings);
    const node = leader();
    await run(node.propose(Uint8Array.of(1)));
    isBroken = true;
    await expectFailure("snapshot", run(node.snapshot()), "CORE_SNAPSHOT_FAILED");
    await world.runFor(3_000);
    const { alarms } = node.status();
    expect(alarms.map(({ type }) => type).sort()).toEqual(["digestFailed", "snapshotFailed"]);
    for (const { type, message } of alarms)
      await expectFailure(type, Promise.reject({ code: "OCTOPII_ALARM", message }), "ALARM");
  });

  it("covers the remote callers of a node that its state machine has stopped", async () => {
    const ignore = () => undefined;
    const savepoints = { savepoint: ignore, rollbackToSavepoint: ignore, releaseSavepoint: ignore };
    let isBroken = false;
    const create = (): StateMachine => ({
      apply(command) {
        isBroken = true;
        return command;
      },
      query: (request) => request,
      batch: { ...savepoints, begin: ignore, rollback: ignore, commit: () => isBroken && parse() },
    });
    const cluster = await startCluster(create, observe().settings);
    const client = createClient({ addresses }, getClientSystem(cluster));
    await expectOutage(cluster.run(client.propose(Uint8Array.of(1))));
  });

  const tables = {
    keys: table<string>(),
    checked: table(quoting),
    parsed: table(schema<string>((text) => ({ value: JSON.parse(text) }))),
    tags: table<{ tag: string }>().index("tag", ["tag"]),
    users: table<{ name: string }>(),
  };
  const getKey = ({ db }: { db: { keys: { get(key: string): string | undefined } } }) =>
    db.keys.get("a") as string;
  const store = defineStore({
    name: "store",
    tables,
    commands: {
      plant({ db }) {
        db.keys.set("a", secret);
        for (const key of [secret, `${secret}2`]) db.users.set(key, { name: secret });
      },
      fail: (context, fault: Fault) => faults[fault](getKey(context)),
      checked: { input: quoting, run: () => undefined },
      row: (context) => context.db.checked.set("a", getKey(context)),
      rowSchema: (context) => context.db.parsed.set("a", getKey(context)),
      key: (context) => context.db.keys.get(`${getKey(context)}\ud800`),
      indexed: (context) => context.db.tags.set("a", { tag: `${getKey(context)}\ud800` }),
      timerInput: (context) =>
        context.schedule({ key: "a", afterMs: 0 }, "checked", getKey(context)),
      jobInput: (context) => context.enqueue("checked", getKey(context)),
      refuse({ reject }, message?: string) {
        if (message === undefined) return reject("NO");
        throw new Rejection(message, { code: "NO" });
      },
      timer: ({ schedule }) => schedule({ key: "b", afterMs: 0 }, "fail", "parse"),
    },
    queries: { read: (context, fault: Fault) => faults[fault](getKey(context)) },
    jobs: {
      checked: { input: quoting, run: async () => undefined },
      async fail() {
        throw new UnrecoverableError(`Cannot fetch https://ada:${secret}@example.com`);
      },
    },
  });

  async function startStore() {
    const observer = observe();
    const options = { revealErrors, timers: { maxAttempts: 1 } };
    const cluster = await startStores(store, { ...observer.settings, options });
    await cluster.run(cluster.leader().commands.plant());
    const client = connect<typeof store>({ addresses }, getClientSystem(cluster));
    const listTargets = () => [cluster.leader(), cluster.follower(), client];
    return { ...observer, ...cluster, listTargets };
  }

  it("covers the commands, queries and schemas of a store", async () => {
    const cluster = await startStore();
    const check = (name: string, call: Promise<unknown>, code: string) =>
      cluster.expectFailure(name, cluster.run(call), code);
    await cluster.expectCleanLog(cluster, async () => {
      for (const { commands, queries, live } of cluster.listTargets()) {
        for (const fault of faultNames.filter((name) => name !== "result")) {
          await check(`command ${fault}`, commands.fail(fault), "HANDLER_FAILED");
          await check(`query ${fault}`, queries.read(fault), "HANDLER_FAILED");
          await check(`live ${fault}`, first(live.read(fault)), "HANDLER_FAILED");
        }
        await check("command result", commands.fail("result"), "STORE_INVALID_VALUE");
        await check("query result", queries.read("result"), "STORE_INVALID_VALUE");
        await check("live result", first(live.read("result")), "STORE_INVALID_VALUE");
        await check("rowSchema", commands.rowSchema(), "HANDLER_FAILED");
        for (const name of ["row", "key", "indexed"] as const)
          await check(name, commands[name](), "STORE_INVALID_VALUE");
        for (const name of ["timerInput", "jobInput"] as const)
          await check(name, commands[name](), "INVALID_INPUT");
      }
    });
    // A caller still gets a rejection, and learns what is wrong with its own input.
    for (const { commands, jobs } of cluster.listTargets()) {
      for (const message of ["Taken.", undefined]) {
        const rejection = await cluster.run(commands.refuse(message).catch((error) => error));
        expect(await toErrorResponse(rejection).json()).toEqual({ code: "NO", message });
      }
      await expect(cluster.run(commands.checked(secret))).rejects.toThrow(`Received "${secret}"`);
      await expect(cluster.run(jobs.enqueue("checked", secret))).rejects.toThrow("Received");
      await expect(cluster.run(jobs.list({} as never))).rejects.toThrow("name must be a string");
    }
  });

  it("covers the wait for a job or a timer, whose record keeps the text", async () => {
    const { run, world, leader, listTargets, expectFailure } = await startStore();
    await run(leader().jobs.enqueue("fail", undefined));
    await run(leader().commands.timer());
    await world.runFor(2_000);
    const list = (name: string) => leader().jobs.list({ name: name as "fail", state: "failed" });
    const lists = await run(Promise.all(["fail", "timer:fail"].map(list)));
    const deadLetters = lists.flatMap(({ jobs }) => jobs);
    expect(deadLetters).toHaveLength(2);
    for (const { jobs } of listTargets())
      for (const { id } of deadLetters) {
        await expectFailure("wait", run(jobs.wait(id)), "STORE_JOB_FAILED");
        expect((await run(jobs.get(id)))?.error?.message).toContain(secret);
      }
  });

  it("covers an index that cannot be built", async () => {
    const { run, world, restart, elect, listTargets, expectFailure } = await startStore();
    const next = defineStore({
      name: "store",
      release: 1,
      tables: { users: table<{ name: string }>().unique("name", ["name"]) },
      queries: { read: ({ db }, _: Fault) => db.users.by.name.keys() },
    });
    for (const { id } of members) await restart(id, next);
    await elect();
    await world.runFor(5_000);
    for (const { queries } of listTargets())
      await expectFailure("index", run(queries.read("parse")), "STORE_INDEX_NOT_READY");
  });

  it.each([
    [
      "step",
      { from: { keys: tables.keys }, step: (context: never) => JSON.parse(getKey(context)) },
    ],
    ["converter", { from: { keys: tables.keys }, rows: { keys: JSON.parse } }],
    ["old schema", { from: { keys: table(quoting) }, rows: { keys: (key: string) => key } }],
  ])("covers a store's migration that fails in its %s", async (name, broken) => {
    const cluster = await startStore();
    const { run, world, nodes, expectFailure } = cluster;
    const client = cluster.listTargets()[2] as (typeof nodes)[number];
    const next = { ...store, version: 2, migrations: { 2: broken as never } };
    for (const { id } of members) await cluster.restart(id, next);
    await world.runFor(10_000);
    for (const { commands, queries, live } of [...nodes, client]) {
      for (const call of [commands.fail, queries.read])
        await expectFailure(name, run(call("parse")), "STORE_MIGRATION_FAILED");
      await expectOutage(run(first(live.read("parse"))));
    }
  });
});
