import type { Connection } from "@octopii/interfaces";
import { createSimulation } from "@octopii/testing";
import { expect, it } from "vitest";
import { Link, type LinkState } from "../../src/channel/link.ts";
import type { ConnectionClient } from "../../src/connection/client.ts";
import { createRpc } from "../../src/index.ts";
import { ask } from "../support/servers.ts";

/** Connects a link to a server whose handler responds when `response` is resolved. */
async function start(addresses = ["a:1", "b:1"]) {
  const world = createSimulation({ seed: 1, transport: { idleTimeoutMs: 30_000 } });
  const server = world.process("a");
  const rpc = createRpc({ clock: server.clock, scheduler: server.scheduler });
  const response = Promise.withResolvers<string>();
  rpc.router.handle(ask, () => response.promise);
  const onConnection = (connection: Connection) => void rpc.serve(connection);
  await world.runUntilSettled(server.transport.listen({ address: "a:1", onConnection }));
  const { transport, clock, scheduler } = world.process("client");
  const dialedAt = clock.now();
  const connection = await world.runUntilSettled(transport.connect("a:1"));
  const client = createRpc({ clock, scheduler }).client(connection) as ConnectionClient;
  const states: LinkState[] = [];
  const failovers: string[] = [];
  const limits = { connectTimeoutMs: 2_000, maxTimeoutMs: 60_000 };
  const settings = {
    ...limits,
    clock,
    scheduler,
    policy: {},
    closed: new AbortController().signal,
  };
  const link = new Link("a:1", client, dialedAt, settings, {
    addresses,
    onStateChange: ({ state }) => states.push(state),
    hasReadyLink: () => false,
    failOverFrom: (address) => failovers.push(address),
  });
  const call = (): Promise<unknown> => {
    const result = client.call(ask, "").catch(String);
    link.watch();
    return result;
  };
  return { world, server, connection, link, states, failovers, response, call };
}

it("stays ready while it is idle, and pings only when a stale one is verified", async () => {
  const { world, link, states } = await start();
  expect(await world.runUntilSettled(link.verify())).toBe(true);
  await world.runFor(6_000);
  expect(states).toEqual([]);
  expect(await world.runUntilSettled(link.verify())).toBe(true);
  expect(states).toEqual(["checking", "ready"]);
});

it("checks a frozen server after 1 s, is silent after 4 s, and is ready when it answers", async () => {
  const { world, server, link, states, call } = await start();
  server.pause();
  void call();
  const seen: LinkState[] = [];
  for (const delayMs of [900, 200, 2_800, 200]) {
    await world.runFor(delayMs);
    seen.push(link.state);
  }
  expect(seen).toEqual(["ready", "checking", "checking", "silent"]);
  server.resume();
  await world.runFor(100);
  expect(states).toEqual(["checking", "silent", "ready"]);
});

it("is never silent behind a stuck handler, but moves later calls on", async () => {
  const { world, states, failovers, call } = await start();
  void call();
  await world.runFor(8_000);
  expect(new Set(states)).toEqual(new Set(["checking", "ready"]));
  expect(failovers).toContain("a:1");
});

it("does not ping for a waiting call if there is no other address", async () => {
  const { world, server, states, call } = await start(["a:1"]);
  server.pause();
  void call();
  await world.runFor(8_000);
  expect(states).toEqual([]);
});

it("does not count a pause of its own process as silence", async () => {
  const { world, link, states } = await start();
  link.check();
  world.process("client").pause();
  await world.runFor(4_000);
  world.process("client").resume();
  await world.runFor(500);
  expect(states).toEqual(["checking", "ready"]);
});

it("retires when a ping finds the connection lost", async () => {
  const { world, connection, link, states } = await start();
  link.check();
  connection.close(0, "lost");
  expect(await world.runUntilSettled(link.verify())).toBe(false);
  expect(states).toEqual(["checking", "retired"]);
});

it("stays retired, and closes only after its running call", async () => {
  const { world, connection, link, states, response, call } = await start();
  const result = call();
  link.retire("done");
  link.check();
  await world.runFor(4_000);
  response.resolve("a");
  expect(await world.runUntilSettled(result)).toBe("a");
  await world.runUntilSettled(connection.closed);
  expect(states).toEqual(["retired"]);
});
