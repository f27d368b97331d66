/** The protections that the handlers of a store and of a typed state machine have in common. */

import { AsyncLocalStorage } from "node:async_hooks";
import { createClient, defineStateMachine, Rejection } from "@octopii/core";
import { runContained } from "@octopii/machine-common";
import {
  asClient,
  getSystem,
  members,
  startCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { startCluster as startStoreCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { afterEach, describe, expect, it, vi } from "vitest";
import { z } from "zod";
import { connect, defineStore, table } from "../src/index.ts";

/** The part of each handler that a test supplies. A command increments the count before it. */
const body = vi.fn<(input: string) => unknown>();
const transform = vi.fn((text: string) => text);
const input = z.string().transform((text) => transform(text));
const user = new AsyncLocalStorage<string>();
const addresses = members.map(({ address }) => address);
const failed = "OCTOPII_HANDLER_FAILED";

afterEach(() => {
  body.mockReset();
  transform.mockReset();
  user.disable();
  Reflect.deleteProperty(Object.prototype, "isAdmin");
});

const machine = defineStateMachine({
  name: "contract",
  state: { count: 0 },
  commands: {
    write: {
      input,
      run(state, text) {
        state.count++;
        return String(body(text));
      },
    },
    restricted: { access: "admin", run: () => String(body("")) },
  },
  queries: {
    read: { input, run: (_state, text) => String(body(text)) },
    count: ({ count }) => count,
  },
});

const store = defineStore({
  name: "contract",
  tables: { counts: table<number>() },
  commands: {
    write: {
      input,
      run({ db }, text) {
        db.counts.set("all", (db.counts.get("all") ?? 0) + 1);
        return String(body(text));
      },
    },
    restricted: { access: "admin", run: () => String(body("")) },
  },
  queries: {
    read: { input, run: (_context, text) => String(body(text)) },
    count: ({ db }) => db.counts.get("all") ?? 0,
  },
});

async function readFirst<T>(results: AsyncIterable<T>): Promise<T> {
  for await (const result of results) return result;
  throw new Error("The live query ended without a result.");
}

/** Terminates an endless loop sooner than a node would. */
const dependencies = { runContained: (run: () => unknown) => runContained(run, 1_000) };

async function startMachine() {
  const cluster = await startCluster(machine.create, { dependencies });
  const system = getSystem(cluster.world.process("client", { identity: asClient() }));
  const remote = machine.client(createClient({ addresses }, system));
  const local = machine.client(cluster.leader());
  const watch = (text: string) => readFirst(machine.live(cluster.leader(), "read", text));
  return { ...cluster, local, commands: remote, queries: remote, watch };
}

async function startStore() {
  const cluster = await startStoreCluster(store, { dependencies });
  const system = getSystem(cluster.world.process("client", { identity: asClient() }));
  const { commands, queries } = connect<typeof store>({ addresses }, system);
  const node = cluster.leader();
  const local = { write: node.commands.write, read: node.queries.read };
  const watch = async (text: string) => (await readFirst(node.live.read(text))).result;
  return { ...cluster, local, commands, queries, watch };
}

type Api = Awaited<ReturnType<typeof startMachine | typeof startStore>>;

const settle = (call: Promise<unknown>) => call.catch((error) => error.code);

function saveSetting(section: string): string {
  const settings: Record<string, object> = {};
  Object.assign(settings[section] ?? {}, { isAdmin: true });
  return "saved";
}

function swapUser(name: string): string {
  const seen = user.getStore() ?? "none";
  user.enterWith(name);
  return seen;
}

describe.each<[string, () => Promise<Api>]>([
  ["a typed machine", startMachine],
  ["a store", startStore],
])("%s", (_api, start) => {
  describe.each<[string, (api: Api, text: string) => Promise<unknown>]>([
    ["a local command", ({ local }, text) => local.write(text)],
    ["a remote command", ({ commands }, text) => commands.write(text)],
    ["a local query", ({ local }, text) => local.read(text)],
    ["a remote query", ({ queries }, text) => queries.read(text)],
    ["a live query", ({ watch }, text) => watch(text)],
  ])("%s", (_kind, call) => {
    async function expectFailure(text: string, code: string): Promise<void> {
      const api = await start();
      expect(await api.run(settle(call(api, text)))).toBe(code);
      expect(await api.run(api.queries.count())).toBe(0);
    }

    it("fails if it creates a promise", async () => {
      body.mockImplementation(() => void Promise.reject(new Error("Too late")));
      await expectFailure("", failed);
    });

    it.each([
      ["handler", body],
      ["schema", transform],
    ])("undoes its %s's change to a built-in object", async (_part, part) => {
      part.mockImplementation(saveSetting);
      await expectFailure("__proto__", failed);
      expect("isAdmin" in {}).toBe(false);
    });

    it("accepts a harmless use of an inherited name", async () => {
      const api = await start();
      body.mockImplementation((text) => text);
      expect(await api.run(call(api, "constructor"))).toBe("constructor");
    });

    it("sees the async context of neither its caller nor another call", async () => {
      const api = await start();
      body.mockImplementation(swapUser);
      const callAll = () => api.run(Promise.all(["a", "b", "c"].map((name) => call(api, name))));
      expect(await user.run("caller", callAll)).toEqual(["none", "none", "none"]);
    });

    it("passes a rejection to its caller", async () => {
      body.mockImplementation(() => {
        throw new Rejection("No funds", { code: "NO_FUNDS" });
      });
      await expectFailure("", "NO_FUNDS");
    });

    it("does not run with invalid input", async () => {
      await expectFailure(7 as never, "OCTOPII_INVALID_INPUT");
      expect(body).not.toHaveBeenCalled();
    });
  });

  it("reports no other call's outcome after an abort", async () => {
    const { run, world, commands } = await start();
    const cause = Object.assign(new Error("Another call has failed."), { outcome: "failed" });
    const controller = new AbortController();
    const { signal } = controller;
    const call = () => commands.write("", { signal }).catch((error: unknown) => error);
    const pending = call();
    await world.runUntil(() => body.mock.calls.length > 0);
    controller.abort(cause);
    for (const one of [pending, call()])
      expect(await run(one)).toMatchObject({ name: "AbortError", cause });
  });

  it("does not run a command for a caller without access", async () => {
    const { run, commands } = await start();
    expect(await run(settle(commands.restricted()))).toBe("OCTOPII_PERMISSION_DENIED");
    expect(body).not.toHaveBeenCalled();
  });

  it.each<[string, () => void]>([
    ["exits", () => process.exit(1)],
    [
      "loops",
      () => {
        for (;;);
      },
    ],
  ])("fails a command that %s after it has crashed a leader", async (_action, stop) => {
    const { run, world, commands, queries, leaderProcess } = await start();
    await run(commands.write(""));
    const leader = leaderProcess();
    body.mockClear();
    body.mockImplementationOnce(() => world.network.isolate(leader.name));
    body.mockImplementation((section) => {
      saveSetting(section);
      stop();
    });
    const outcome = settle(commands.write("__proto__"));
    await world.runUntil(() => body.mock.calls.length > 0);
    leader.crash();
    expect(await run(outcome)).toBe(failed);
    expect(body).toHaveBeenCalledTimes(2);
    expect("isAdmin" in {}).toBe(false);
    expect(await run(queries.count())).toBe(1);
  });
});

describe("a typed machine's async context", () => {
  it("is separate for a migration and for each call of testClient()", async () => {
    const migrated = defineStateMachine({
      name: "migrated",
      version: 2,
      state: { seen: "" },
      migrations: { 2: { from: {}, run: () => ({ seen: swapUser("migration") }) } },
      commands: { write: () => swapUser("command") },
      queries: { read: () => swapUser("query"), seen: ({ seen }) => seen },
    });
    const seen = await user.run("caller", async () => {
      const client = migrated.testClient({ version: 1, state: {} });
      return [await client.seen(), await client.write(), await client.read(), user.getStore()];
    });
    expect(seen).toEqual(["none", "none", "none", "caller"]);
  });

  it("is separate for each resent live query", async () => {
    const contain = vi.fn(dependencies.runContained);
    const settings = { dependencies: { runContained: contain } };
    const { run, world, leaderProcess } = await startCluster(machine.create, settings);
    const client = createClient({ addresses }, getSystem(world.process("client")));
    await run(machine.client(client).write(""));
    body.mockImplementation(swapUser);
    world.network.isolate(leaderProcess().name);
    const results = ["a", "b", "c"].map((name) => readFirst(machine.live(client, "read", name)));
    expect(await run(Promise.all(results))).toEqual(["none", "none", "none"]);
    expect(contain).toHaveBeenCalled();
  });
});
