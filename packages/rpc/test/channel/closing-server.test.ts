import { expect, it, vi } from "vitest";
import { ask, startServers } from "../support/servers.ts";

async function startDraining(addresses: string[]) {
  const servers = await startServers({ addresses });
  const { routers, channel, world } = servers;
  routers.a.remove(ask.name);
  routers.a.handle(ask, () => new Promise<string>(() => undefined));
  const running = channel.call(ask, "", { idempotent: true, timeoutMs: 60_000 });
  await world.runFor(100);
  servers.drain("a");
  await world.runFor(100);
  return { ...servers, running };
}

it("leaves a closing server without a failed attempt", async () => {
  const { channel, settle } = await startDraining(["a:1", "b:1"]);
  expect(await settle(channel.call(ask, "", { retry: false }))).toBe("b");
});

it("can abandon the calls that remain on a closing server", async () => {
  const { channel, settle, running } = await startDraining(["a:1", "b:1"]);
  channel.abandon("a:1", "It is lost.");
  expect(await settle(running)).toBe("b");
});

it("backs off from a closing server that still listens, and leaks no connection", async () => {
  const { channel, settle, world, dials, countConnections } = await startDraining(["a:1"]);
  for (let call = 0; call < 100; call++) {
    const error = await settle(channel.call(ask, "", { retry: false }));
    expect(error).toMatchObject({ status: "UNAVAILABLE", outcome: "failed" });
    await world.runFor(20);
  }
  expect(dials.length).toBeGreaterThan(2);
  expect(dials.length).toBeLessThan(12);
  expect(countConnections("a")).toBe(1);
});

it("waits for a handler that continues after its call timed out", async () => {
  const { routers, channel, world, settle, drain } = await startServers({ addresses: ["a:1"] });
  const result = Promise.withResolvers<string>();
  routers.a.remove(ask.name);
  routers.a.handle(ask, () => result.promise);
  await settle(channel.call(ask, "", { timeoutMs: 500 }));
  const onClosed = vi.fn();
  drain("a", onClosed);
  await world.runFor(1_000);
  expect(onClosed).not.toHaveBeenCalled();
  result.resolve("late");
  await world.runFor(100);
  expect(onClosed).toHaveBeenCalled();
});
