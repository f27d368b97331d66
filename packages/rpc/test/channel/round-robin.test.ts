import { expect, it, vi } from "vitest";
import { ask, startServers } from "../support/servers.ts";

async function start(lookUp?: () => string[]) {
  const addresses = lookUp ? ["service:1"] : ["a:1", "b:1"];
  const servers = await startServers({ addresses, loadBalancing: "round-robin" }, {}, lookUp);
  const callFour = async (): Promise<string> => {
    const calls = Array.from({ length: 4 }, () => servers.channel.call(ask, ""));
    const names = (await servers.settle(Promise.all(calls))) as string[];
    await servers.world.runFor(100);
    return names.sort().join("");
  };
  await callFour();
  const callAfterLookup = async (): Promise<string> => {
    await servers.world.runFor(10_000);
    // The first round starts the lookup, and the second one the dials.
    await callFour();
    await callFour();
    return callFour();
  };
  return { ...servers, callFour, callAfterLookup };
}

it("spreads calls evenly, over one connection per server", async () => {
  const { callFour, dials } = await start();
  expect(await callFour()).toBe("aabb");
  expect(dials).toHaveLength(2);
});

it("fails no call while a server is down, and uses it again when it returns", async () => {
  const { world, callFour, dials, dialErrors, disconnect } = await start();
  dialErrors.set("b:1", new Error("ECONNREFUSED"));
  disconnect("b");
  await world.runFor(100);
  for (let round = 0; round < 5; round++) expect(await callFour()).toBe("aaaa");
  expect(dials).toHaveLength(3);
  dialErrors.clear();
  await world.runFor(2_000);
  await callFour();
  expect(await callFour()).toBe("aabb");
});

it("skips a server on which a call timed out", async () => {
  const { channel, routers, settle, callFour } = await start();
  routers.b.remove(ask.name);
  routers.b.handle(ask, () => new Promise<string>(() => undefined));
  await settle(Promise.allSettled([1, 2].map(() => channel.call(ask, "", { timeoutMs: 500 }))));
  expect(await callFour()).toBe("aaaa");
});

it.each([
  [["a:1"], ["a:1", "b:1"], "aabb"],
  [["a:1", "b:1"], ["b:1"], "bbbb"],
  [["a:1"], ["b:1"], "bbbb"],
])("follows a name from %j to %j", async (before, after, expected) => {
  const lookUp = vi.fn(() => before);
  const { callAfterLookup } = await start(lookUp);
  await callAfterLookup();
  lookUp.mockReturnValue(after);
  expect(await callAfterLookup()).toBe(expected);
});

it("keeps its servers if a lookup fails, and does not look up for each call", async () => {
  const lookUp = vi.fn(() => ["a:1", "b:1"]);
  const { callAfterLookup } = await start(lookUp);
  await callAfterLookup();
  lookUp.mockClear().mockImplementation(() => {
    throw new Error("EAI_AGAIN");
  });
  expect(await callAfterLookup()).toBe("aabb");
  expect(lookUp).toHaveBeenCalledTimes(1);
});

it("disconnects from a removed server after its running call", async () => {
  const lookUp = vi.fn(() => ["a:1", "b:1"]);
  const { channel, routers, world, settle, callAfterLookup, countConnections } =
    await start(lookUp);
  const slow = { ...ask, name: "slow" };
  const result = Promise.withResolvers<string>();
  routers.a.handle(slow, () => result.promise);
  const running = channel.call(slow, "", { address: "a:1", timeoutMs: 60_000 });
  lookUp.mockReturnValue(["b:1"]);
  expect(await callAfterLookup()).toBe("bbbb");
  result.resolve("done");
  expect(await settle(running)).toBe("done");
  await world.runFor(100);
  expect(countConnections("a")).toBe(0);
});

it("fails no idempotent call on a frozen server, and repeats no other call", async () => {
  const { channel, world, settle, callAfterLookup } = await start();
  world.process("b").pause();
  const unsafe = [1, 2].map(() => channel.call(ask, "", { timeoutMs: 60_000 }));
  const calls: Promise<string>[] = [];
  for (let call = 0; call < 100; call++) {
    calls.push(channel.call(ask, "", { idempotent: true }).catch(String));
    await world.runFor(150);
  }
  world.process("b").resume();
  expect(await settle(Promise.all(calls))).toEqual(Array(100).fill("a"));
  expect(await settle(Promise.all(unsafe))).toEqual(expect.arrayContaining(["a", "b"]));
  expect(await callAfterLookup()).toBe("aabb");
});

it("repeats no call if both servers are blocked, and resume one after the other", async () => {
  const { channel, world, settle } = await start();
  world.process("a").pause();
  world.process("b").pause();
  const calls = [1, 2, 3, 4].map(() => channel.call(ask, "", { idempotent: true }));
  await world.runFor(6_000);
  world.process("a").resume();
  await world.runFor(300);
  world.process("b").resume();
  expect(((await settle(Promise.all(calls))) as string[]).sort().join("")).toBe("aabb");
  expect(channel.stats()).toMatchObject({ callsCancelled: 0 });
});

it("leaves a frozen server if the other was also unresponsive when it fell silent", async () => {
  const { channel, world, settle } = await start();
  world.process("a").pause();
  world.process("b").pause();
  const calls = [1, 2].map(() => channel.call(ask, "", { idempotent: true }));
  await world.runFor(4_500);
  world.process("a").resume();
  expect(await settle(Promise.all(calls))).toEqual(["a", "a"]);
});

it("leaves a frozen server for one to which it has no connection yet", async () => {
  const { channel, world, settle, disconnect, dialErrors } = await start();
  dialErrors.set("a:1", new Error("ECONNREFUSED"));
  disconnect("a");
  await world.runFor(100);
  world.process("b").pause();
  const call = channel.call(ask, "", { idempotent: true });
  await world.runFor(500);
  dialErrors.clear();
  expect(await settle(call)).toBe("a");
});

it("leaves an idempotent call on a server whose handler is only slow", async () => {
  const { channel, routers, world, settle } = await start();
  const result = Promise.withResolvers<string>();
  routers.b.remove(ask.name);
  routers.b.handle(ask, () => result.promise);
  const calls = [1, 2].map(() => channel.call(ask, "", { idempotent: true }));
  await world.runFor(8_000);
  result.resolve("b");
  expect(await settle(Promise.all(calls))).toContain("b");
  expect(channel.stats()).toMatchObject({ callsFailed: 0 });
});

it("keeps the connection to a successor whose record it finds during the dial", async () => {
  const lookUp = vi.fn(() => ["a:1"]);
  const { channel, world, settle, drain, dials } = await start(lookUp);
  lookUp.mockReturnValue(["b:1"]);
  drain("a");
  await world.runFor(3_000);
  expect(await settle(channel.call(ask, "", { retry: false }))).toBe("b");
  expect(await settle(channel.call(ask, ""))).toBe("b");
  expect(dials).toHaveLength(2);
});

it("closes without waiting for a ping", async () => {
  const { channel, world, settle } = await start();
  world.process("b").pause();
  await settle(Promise.allSettled([1, 2].map(() => channel.call(ask, "", { timeoutMs: 500 }))));
  const onClosed = vi.fn();
  void channel.close().then(onClosed);
  await world.runFor(500);
  expect(onClosed).toHaveBeenCalled();
});
