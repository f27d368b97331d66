import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { defineStore, openStore, startNode, table } from "../../src/index.ts";
import { ServerRegistry } from "../../src/node/open/io/server-registry.ts";

let root: string;
let directory: string;
let spelling: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "octopii-roles-"));
  directory = spelling = join(root, "data");
  vi.stubEnv("NODE_ENV", "production");
});
afterEach(async () => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
  await rm(root, { recursive: true, force: true });
});

const logger = { trace: vi.fn(), debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
const soon = { timeoutMs: 600 };
const patiently = { timeout: 30_000 };

const define = (name: string, { version = 1, release = 1, migrate = (): void => undefined } = {}) =>
  defineStore({
    name: "app",
    version,
    release,
    migrations: version === 1 ? {} : { 2: { from: {}, step: () => migrate() } },
    tables: { notes: table<string>() },
    commands: {
      note: ({ db }) => db.notes.set("timer", name),
      plan: ({ schedule }) => schedule({ key: "k", afterMs: 0 }, "note"),
    },
    settings: { release },
    queries: {
      owner: () => name,
      timer: ({ db }) => db.notes.get("timer"),
      declared: ({ getSettings }) => getSettings("release"),
    },
    jobs: { say: async () => name },
  });

/** Each spelling of the directory selects another store, as if in another process. */
function open(name: string, code?: Parameters<typeof define>[1], dependencies = {}) {
  spelling += "/.";
  const options = { directory: spelling, requestTimeoutMs: 30_000, revealErrors: true };
  return openStore(define(name, code), options, { logger, ...dependencies });
}

async function serve(...args: Parameters<typeof open>) {
  const store = open(...args);
  await store.start();
  return store;
}

/** A new node can answer a query before it has declared its code, but not a command. */
async function readDeclared(store: ReturnType<typeof open>) {
  await store.commands.note();
  return store.queries.declared();
}

it("keeps an undeclared process a client, which creates nothing", async () => {
  await using client = open("client");
  await expect(client.queries.owner(undefined, soon)).rejects.toThrow(/start\(\).*startAlone\(\)/);
  expect(existsSync(directory)).toBe(false);
  const answer = client.queries.owner();
  await client.start();
  expect(await answer).toBe("client");
});

it.each([
  ["openStore", () => serve("server")],
  ["startNode", () => startNode(define("server"), { directory })],
])("binds a process without NODE_ENV after a production server of %s", async (_, start) => {
  const server = await start();
  vi.stubEnv("NODE_ENV", undefined);
  await using cron = open("cron");
  expect(await cron.queries.owner()).toBe("server");
  await server.close();
  await expect(cron.queries.owner(undefined, { timeoutMs: 2_000 })).rejects.toThrow();
});

it.skipIf(!process.geteuid)("runs on a file system that gives all files to one user", async () => {
  const user = process.geteuid?.() as number;
  vi.spyOn(process as Required<typeof process>, "geteuid").mockReturnValue(user + 1);
  await (await serve("first")).close();
  await using second = await serve("second");
  expect(await second.queries.owner()).toBe("second");
});

it("names the entry of an older server that it waits for", async () => {
  const older = new ServerRegistry(directory);
  await older.declare({ version: 1, release: 1, reloadedAt: 0, hasFailed: false });
  await using next = openStore(define("next", { version: 2 }), {
    directory,
    requestTimeoutMs: 100,
  });
  await expect(next.start()).rejects.toThrow(`registered in ${join(directory, "processes")}`);
  await older.withdraw();
});

it("runs no job or timer in a script, and gives the node to any server", async () => {
  await using script = open("script", { release: 2 });
  await script.startAlone();
  await script.commands.plan();
  const id = await script.jobs.enqueue("say");
  await expect(script.jobs.wait(id, { signal: AbortSignal.timeout(500) })).rejects.toThrow();
  await using server = await serve("server");
  expect(await server.jobs.wait(id)).toBe("server");
  await expect.poll(() => server.queries.timer(), patiently).toBe("server");
});

it("migrates, and runs jobs and timers, in a script that asks for them", async () => {
  {
    await using server = await serve("server");
    await server.commands.note();
  }
  const migrate = vi.fn();
  await using script = open("script", { version: 2, migrate });
  await expect(script.startAlone()).rejects.toThrow("startAlone({ migrations: true })");
  expect(migrate).not.toHaveBeenCalled();
  await script.startAlone({ jobs: true, timers: true, migrations: true });
  await script.commands.plan();
  expect(await script.jobs.wait(await script.jobs.enqueue("say"))).toBe("script");
  await expect.poll(() => script.queries.timer(), patiently).toBe("script");
});

it("refuses to run a member of a cluster in a script", async () => {
  const members = [1, 2, 3].map((id) => ({ id, address: `127.0.0.1:${id}` }));
  await using script = openStore(define("script"), { directory, id: 1, cluster: "c", members });
  await expect(script.startAlone()).rejects.toThrow("cannot run a member of a cluster");
});

it("migrates after the older servers have exited, and never returns to them", async () => {
  await using first = await serve("first");
  await first.commands.note();
  await using second = await serve("second");
  await using next = await serve("next", { version: 2 });
  await first.close();
  expect(await second.queries.owner()).toBe("second");
  await expect(next.queries.owner(undefined, soon)).rejects.toThrow();
  await second.close();
  expect(await next.queries.owner()).toBe("next");
  await next.close();
  await using _stray = await serve("stray");
  await using restarted = await serve("restarted", { version: 2 });
  expect(await restarted.queries.owner()).toBe("restarted");
});

it("lets a rollback take the node from a release whose migration fails", async () => {
  {
    await using old = await serve("old");
    await old.commands.note();
  }
  const migrate = (): void => {
    throw new Error("Broken migration");
  };
  await using broken = await serve("broken", { version: 2, migrate });
  await expect(broken.queries.owner()).rejects.toThrow("Broken migration");
  await using rollback = await serve("rollback");
  expect(await rollback.queries.owner()).toBe("rollback");
});

it("keeps a newer release declared until a higher one starts", async () => {
  await using first = await serve("first");
  await using next = await serve("next", { release: 2 });
  expect(await readDeclared(next)).toEqual([2]);
  await next.close();
  expect(await readDeclared(first)).toEqual([1, 2]);
  const advice = expect.stringContaining("with a higher release");
  expect(logger.warn).toHaveBeenCalledWith(expect.objectContaining({ newer: ["1-2"] }), advice);
  await first.close();
  await using rebooted = await serve("rebooted");
  expect(await readDeclared(rebooted)).toEqual([1, 2]);
  await using rollback = await serve("rollback", { release: 3 });
  expect(await readDeclared(rollback)).toEqual([3]);
});

it("keeps a newer release declared in a server that was paused while it ran", async () => {
  let resume = (): void => undefined;
  const listOthers = vi.spyOn(ServerRegistry.prototype, "listOthers");
  listOthers.mockReturnValueOnce(
    new Promise((resolve) => {
      resume = () => resolve([]);
    }),
  );
  const starting = serve("paused");
  await vi.waitFor(() => expect(listOthers).toHaveBeenCalled(), patiently);
  await using next = await serve("next", { release: 2 });
  await next.commands.note();
  await next.close();
  resume();
  await using paused = await starting;
  expect(await readDeclared(paused)).toEqual([1, 2]);
});

it.each([
  ["openStore", () => serve("next", { release: 2 })],
  ["startNode", () => startNode(define("next", { release: 2 }), { directory })],
])("keeps a release of %s declared in a server that started beside it", async (_, start) => {
  await using next = await start();
  await next.commands.note();
  await using old = await serve("old");
  await next.close();
  expect(await readDeclared(old)).toEqual([1, 2]);
});

it("keeps a newer release declared in an older script", async () => {
  await using next = await serve("next", { release: 2 });
  await next.commands.note();
  await next.close();
  await using script = open("script");
  await script.startAlone();
  expect(await readDeclared(script)).toEqual([1, 2]);
});

it("keeps a newer release declared in an older script without NODE_ENV", async () => {
  vi.stubEnv("NODE_ENV", undefined);
  await using next = await serve("next", { release: 2 });
  await next.commands.note();
  await next.close();
  await using script = open("script");
  expect(await readDeclared(script)).toEqual([1, 2]);
});

it("keeps a newer release declared in an older server that makes a last call", async () => {
  await using old = await serve("old");
  await using next = await serve("next", { release: 2 });
  await next.commands.note();
  await next.close();
  process.emit("beforeExit", 0);
  expect(await readDeclared(old)).toEqual([1, 2]);
});

it("stops the running node only once for a release that cannot start", async () => {
  const started = vi.fn((machine) => machine);
  await using running = await serve("running", {}, { wrapStateMachine: started });
  const wrapStateMachine = () => {
    throw new Error("Broken release");
  };
  await using broken = open("broken", { release: 2 }, { wrapStateMachine });
  await expect(broken.start()).rejects.toThrow("Broken release");
  // It resolves once the process has attached, instead of trying its own node again.
  await vi.waitFor(() => broken.start(), patiently);
  expect(await running.queries.owner()).toBe("running");
  expect(started).toHaveBeenCalledTimes(2);
});

it("does not wait for a higher release that is paused", async () => {
  const paused = new ServerRegistry(directory);
  await paused.declare({ version: 1, release: 2, reloadedAt: 0, hasFailed: false });
  await using server = await serve("server");
  expect(await server.queries.owner()).toBe("server");
  await paused.withdraw();
});

it("waits in start() while another process needs longer than a timeout to open the node", async () => {
  const opening = await new ServerRegistry(directory).lockNode();
  await using server = openStore(
    define("server"),
    { directory, requestTimeoutMs: 200 },
    { logger },
  );
  const starting = server.start();
  const warning = [expect.anything(), "Waiting for the node of another process"];
  await vi.waitFor(() => expect(logger.warn).toHaveBeenCalledWith(...warning), patiently);
  await expect(server.queries.owner()).rejects.toThrow("is starting or closing its node");
  await opening.release();
  await starting;
  expect(await server.queries.owner(undefined, { timeoutMs: 30_000 })).toBe("server");
});

it("runs an edit in development although another process had the node", async () => {
  vi.stubEnv("NODE_ENV", "development");
  await using other = await serve("other");
  await using _ = open("old");
  const edited = openStore(define("edited"), { directory: spelling }, { logger });
  expect(await edited.queries.owner()).toBe("edited");
  expect(await other.queries.owner()).toBe("edited");
});
