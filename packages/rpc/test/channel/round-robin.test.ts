import { expect, it } from "vitest";
import { ask, startServers } from "../support/servers.js";

async function start() {
  const servers = await startServers({ loadBalancing: "round-robin" });
  const callFour = async (): Promise<string> => {
    const calls = Array.from({ length: 4 }, () => servers.channel.call(ask, ""));
    const names = (await servers.settle(Promise.all(calls))) as string[];
    await servers.world.runFor(100);
    return names.sort().join("");
  };
  await callFour();
  return { ...servers, callFour };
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
