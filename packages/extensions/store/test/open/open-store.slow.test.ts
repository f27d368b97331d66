import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { defineStore, memoryEngine, openStore, startNode, table } from "../../src/index.ts";

let root: string;
let directory: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "octopii-open-"));
  directory = join(root, "data");
});
afterEach(async () => {
  vi.unstubAllEnvs();
  await rm(root, { recursive: true, force: true });
});

/** The word is not in the text of a handler, like an edit of a function that a handler calls. */
const define = (word: string, release?: number) =>
  defineStore({
    name: "words",
    ...(release && { release }),
    tables: { counts: table<number>() },
    commands: { add: ({ db }) => db.counts.set("n", (db.counts.get("n") ?? 0) + 1) },
    queries: { word: () => word, count: ({ db }) => db.counts.get("n") ?? 0 },
    jobs: { say: async () => word },
  });

/** Another spelling of the directory selects another store, as if in a second process. */
const openSecond = (definition: ReturnType<typeof define>) =>
  openStore(definition, { directory: `${directory}/.` });

it("touches no file before its first call, or during next build", async () => {
  await using store = openStore(define("a"), { directory });
  vi.stubEnv("NEXT_PHASE", "phase-production-build");
  await store.start();
  const error = { code: "OCTOPII_CLOSED", digest: "DYNAMIC_SERVER_USAGE" };
  await expect(store.queries.word()).rejects.toMatchObject(error);
  await expect(store.live.word().next()).rejects.toMatchObject(error);
  expect(await readdir(root)).toEqual([]);
});

it("continues a causal session in the process that runs the node, and in another", async () => {
  await using store = openStore(define("a"), { directory });
  const session = store.startCausalSession();
  await session.commands.add();
  expect(session.token).not.toBe("");
  await using second = openSecond(define("a"));
  for (const one of [store, second])
    for (const token of [session.token, "9000000000000000.1"]) {
      const next = one.startCausalSession(token);
      expect(await next.queries.count()).toBe(1);
      expect(next.token).not.toBe("9000000000000000.1");
    }
});

it("runs an edit and its undo at once, and keeps pending calls and live queries", async () => {
  const options = { directory, engine: memoryEngine() };
  await using store = openStore(define("old"), options);
  const words = store.live.word();
  expect((await words.next()).value?.result).toBe("old");
  for (const word of ["new", "old"]) {
    const adding = store.commands.add();
    expect(await openStore(define(word), options).queries.word()).toBe(word);
    expect((await words.next()).value?.result).toBe(word);
    await adding;
  }
  expect(await store.queries.count()).toBe(2);
});

it("logs the harm of a reload, unless the data is large", async () => {
  const [warn, info] = [vi.fn(), vi.fn()];
  const logger = { trace: vi.fn(), debug: vi.fn(), info, warn, error: vi.fn() };
  const load = (name: string) => {
    const definition = defineStore({
      name: "words",
      tables: { [name]: table<string>() },
      commands: { put: ({ db }, key: number) => db[name]?.set(`${key}`, "x".repeat(500_000)) },
    });
    return openStore(definition, { directory }, { logger });
  };
  await using store = load("users");
  await store.commands.put(0);
  load("accounts");
  const harm = [expect.objectContaining({ finding: "orphaned:users" }), "Schema check found harm"];
  await expect.poll(() => warn.mock.calls).toContainEqual(harm);
  for (let key = 0; key < 9; key++) await store.commands.put(key);
  load("people");
  expect(info).toHaveBeenCalledWith(expect.anything(), expect.stringContaining("not checked"));
});

it("follows an undo that reloads no bundle, and then stops restarting", async () => {
  const page = openStore;
  // A query string makes Node.js load a second copy of the module.
  const path = "../../src/node/open/io/open-store.ts?route";
  const route: typeof openStore = (await import(path)).openStore;
  const wrapStateMachine = vi.fn((machine) => machine);
  const load = (open: typeof openStore, word: string) =>
    open(define(word), { directory }, { wrapStateMachine });
  load(page, "old");
  await using inRoute = load(route, "old");
  expect(await load(page, "new").queries.word()).toBe("new");
  expect(await inRoute.queries.word()).toBe("old");
  const inPage = load(page, "old");
  for (const store of [inRoute, inPage]) await store.queries.word();
  wrapStateMachine.mockClear();
  for (const store of [inRoute, inPage, inRoute]) expect(await store.queries.word()).toBe("old");
  expect(wrapStateMachine).not.toHaveBeenCalled();
});

it("takes the node back from a stale bundle through a method that was kept", async () => {
  const path = "../../src/node/open/io/open-store.ts?timer";
  const timer: typeof openStore = (await import(path)).openStore;
  await using stale = timer(define("old"), { directory });
  openStore(define("old"), { directory });
  const { word } = openStore(define("new"), { directory }).queries;
  await stale.queries.word();
  expect(await word()).toBe("new");
});

it("keeps the node in production when another bundle opens the store", async () => {
  vi.stubEnv("NODE_ENV", "production");
  await using store = openStore(define("page"), { directory });
  await store.start();
  expect(await openStore(define("route"), { directory }).queries.word()).toBe("page");
});

it("rejects calls with the error of the start, and starts again after a reload", async () => {
  await using store = openStore(define("a"), { directory, maxEntryBytes: -1 });
  const error = { code: "OCTOPII_CORE_CONFIGURATION_INVALID" };
  await expect(store.queries.word()).rejects.toMatchObject(error);
  expect(await openStore(define("b"), { directory }).queries.word()).toBe("b");
  await store.close();
  await expect(store.queries.word()).rejects.toMatchObject({ code: "OCTOPII_CLOSED" });
});

it("hands the node to a server with newer code, and takes it back when that ends", async () => {
  await using old = openStore(define("old", 1), { directory });
  await old.start();
  const words = old.live.word();
  await words.next();
  await using newer = openSecond(define("new", 2));
  await newer.start();
  expect((await words.next()).value?.result).toBe("new");
  expect(await old.jobs.wait(await old.jobs.enqueue("say"))).toBe("new");
  await newer.close();
  expect(await old.jobs.wait(await old.jobs.enqueue("say"))).toBe("old");
});

it("uses a node of startNode, whose second call explains how to share it", async () => {
  await using _ = await startNode(define("first"), { directory });
  const error = await startNode(define("second"), { directory }).catch((error) => error);
  expect(error.code).toBe("OCTOPII_WALRUS_LOCKED");
  expect(error.message).toMatch(/in use by this process.*openStore\(\).*connect\(/);
  expect(error.message).not.toContain("separate");
  await using store = openStore(define("second"), { directory });
  await store.start();
  expect(await store.queries.word()).toBe("first");
});

it("reads an input at the call, also while the node starts", async () => {
  const echo = (_: unknown, input: { id: number; bytes: Uint8Array }) => [input.id, ...input.bytes];
  const definition = defineStore({
    name: "echo",
    tables: {},
    commands: { write: echo },
    queries: { read: echo },
  });
  await using store = openStore(definition, { directory });
  const input = { id: 1, bytes: Uint8Array.of(2) };
  const calls = [store.commands.write(input), store.queries.read(input)];
  input.id = 9;
  input.bytes.fill(9);
  for (const result of await Promise.all(calls)) expect(result).toEqual([1, 2]);
});
