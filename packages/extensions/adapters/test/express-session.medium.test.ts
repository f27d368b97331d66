import { promisify } from "node:util";
import type { SessionData } from "express-session";
import { describe, expect, it } from "vitest";
import { SessionStore, type SessionStoreOptions } from "../src/express-session/index.js";
import type { AdapterBackend } from "../src/index.js";
import { startSimulatedNode } from "./start-simulated-node.js";

const createSession = (user: string, maxAge?: number) =>
  ({
    user,
    cookie: { expires: maxAge && new Date(Date.now() + maxAge) },
  }) as unknown as SessionData;

function open(backend: AdapterBackend, options?: SessionStoreOptions) {
  const store = new SessionStore(backend, options);
  return {
    get: promisify(store.get.bind(store)),
    load: promisify(store.load.bind(store)),
    set: promisify(store.set.bind(store)),
    touch: promisify(store.touch.bind(store)),
    destroy: promisify(store.destroy.bind(store)),
    all: promisify(store.all.bind(store)),
    length: promisify(store.length.bind(store)),
    clear: promisify(store.clear.bind(store)),
  };
}

describe("SessionStore", () => {
  it("ends a session with its cookie, or after ttlMs if the cookie has no expiry", async () => {
    const { node, run, world } = await startSimulatedNode();
    const store = open(node, { ttlMs: 20_000 });
    await run(store.set("cookie", createSession("ada", 10_000)));
    await run(store.set("browser", createSession("bob")));
    await run(store.set("past", createSession("eve", 10_000)));
    await run(store.set("past", createSession("eve", -1)));
    expect(await run(store.length())).toBe(2);
    await world.runFor(11_000);
    expect(await run(store.all())).toEqual([{ id: "browser", user: "bob", cookie: {} }]);
    await world.runFor(10_000);
    expect(await run(store.get("browser"))).toBeNull();
  });

  it("neither overwrites data nor restores a destroyed session on touch", async () => {
    const { node, run } = await startSimulatedNode();
    const store = open(node);
    await run(store.set("id", createSession("new", 10_000)));
    await run(store.touch("id", createSession("old", 10_000)));
    expect(await run(store.get("id"))).toMatchObject({ user: "new" });
    await run(store.destroy("id"));
    await run(store.touch("id", createSession("old", 10_000)));
    expect(await run(store.get("id"))).toBeNull();
  });

  it("does not let a request that loaded a session undo a logout", async () => {
    const { node, run } = await startSimulatedNode();
    const [store, otherServer] = [open(node), open(node)];
    await run(store.set("id", createSession("ada", 10_000)));
    const loaded = (await run(store.load("id"))) as SessionData;
    await run(store.set("id", Object.assign(loaded, { cart: 1 })));
    expect(await run(store.get("id"))).toMatchObject({ user: "ada", cart: 1 });
    await run(otherServer.destroy("id"));
    await run(store.set("id", Object.assign(loaded, { cart: 2 })));
    expect(await run(store.get("id"))).toBeNull();
    await run(store.set("copy", loaded));
    expect(await run(store.get("copy"))).toMatchObject({ cart: 2 });
  });

  it("keeps the expiry of a touch when the session is read and saved", async () => {
    const { node, run, world } = await startSimulatedNode();
    const store = open(node);
    await run(store.set("id", createSession("ada", 5_000)));
    await run(store.touch("id", createSession("ada", 20_000)));
    await run(store.set("id", (await run(store.get("id"))) as SessionData));
    await world.runFor(15_000);
    expect(await run(store.get("id"))).toMatchObject({ user: "ada" });
    await world.runFor(6_000);
    expect(await run(store.get("id"))).toBeNull();
  });

  it.each([
    [undefined, 3],
    [0, 25],
  ])(
    "with graceMs %s, writes for %d of 25 touches and ends no earlier",
    async (graceMs, writes) => {
      const { node, run, world } = await startSimulatedNode();
      const store = open(node, { ttlMs: 200_000, graceMs });
      await run(store.set("id", createSession("ada")));
      const before = await run(node.queries.revision());
      for (let touch = 0; touch < 25; touch++) {
        await world.runFor(1_000);
        await run(store.touch("id", createSession("ada")));
      }
      expect((await run(node.queries.revision())) - before).toBe(writes);
      await world.runFor(199_900);
      expect(await run(store.length())).toBe(1);
      await world.runFor(10_200);
      expect(await run(store.length())).toBe(0);
    },
  );

  it("adds no grace period for a touch that leaves the cookie's expiry alone", async () => {
    const { node, run, world } = await startSimulatedNode();
    const store = open(node);
    await run(store.set("id", createSession("ada", 100_000)));
    const loaded = (await run(store.load("id"))) as SessionData;
    await world.runFor(1_000);
    await run(store.touch("id", loaded));
    await world.runFor(99_500);
    expect(await run(store.length())).toBe(0);
  });

  it("shortens a session whose cookie now ends sooner", async () => {
    const { node, run, world } = await startSimulatedNode();
    const store = open(node, { ttlMs: 10_000 });
    await run(store.set("id", createSession("ada", 100_000)));
    await run(store.touch("id", createSession("ada")));
    await world.runFor(10_600);
    expect(await run(store.get("id"))).toBeNull();
  });

  it("lists, counts and clears more than one handler may read, within its prefix", async () => {
    const { node, run } = await startSimulatedNode();
    const [store, other] = [open(node, { prefix: "a" }), open(node, { prefix: "ab" })];
    await run(other.set("0", createSession("other")));
    // Each KiB counts as a row, so these exceed the limit of 20,000 rows.
    const data = createSession("x".repeat(20_000));
    const ids = Array.from({ length: 1_100 }, (_, index) => String(index));
    for (let start = 0; start < ids.length; start += 100)
      await run(Promise.all(ids.slice(start, start + 100).map((id) => store.set(id, data))));
    expect(await run(store.length())).toBe(ids.length);
    expect((await run(store.all()))?.map(({ id }) => id).sort()).toEqual(ids.sort());
    await run(store.clear());
    expect(await run(node.queries.countRows())).toBe(1);
    expect(await run(other.get("0"))).toMatchObject({ user: "other" });
  });

  it("rejects new sessions when the store is full, and evicts none", async () => {
    const { node, run } = await startSimulatedNode({ maxDataBytes: 2 ** 20 });
    const store = open(node);
    const data = createSession("x".repeat(100_000));
    let stored = 0;
    const fill = async () => {
      for (; stored < 20; stored++) await store.set(String(stored), data);
    };
    await expect(run(fill())).rejects.toMatchObject({ code: "OCTOPII_NO_SPACE" });
    expect(await run(store.length())).toBe(stored);
    await run(store.touch("0", data));
    await run(store.clear());
    await run(store.set("again", data));
  });

  it("passes every error to the callback", async () => {
    const { node, run } = await startSimulatedNode();
    const store = open(node);
    const data = createSession("ada");
    await expect(store.set("id", Object.assign(createSession(""), { n: 1n }))).rejects.toThrow(
      "BigInt",
    );
    await run(node.close());
    const calls = [store.get("id"), store.set("id", data), store.touch("id", data)];
    const others = [store.destroy("id"), store.all(), store.length(), store.clear()];
    for (const result of await run(Promise.allSettled([...calls, ...others])))
      expect(result).toMatchObject({ reason: { code: "OCTOPII_CLOSED" } });
  });

  it("rejects an unknown option and a store without the module", async () => {
    const { node } = await startSimulatedNode();
    expect(() => new SessionStore(node, { ttl: 60 } as never)).toThrow("ttl");
    expect(() => new SessionStore({ commands: {} } as never)).toThrow("includes adapters()");
  });
});
