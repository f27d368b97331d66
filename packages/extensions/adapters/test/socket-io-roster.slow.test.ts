import { setTimeout as sleep } from "node:timers/promises";
import { Server } from "socket.io";
import { expect, it, onTestFinished, vi } from "vitest";
import { Namespace } from "../src/namespace.js";
import { createAdapter } from "../src/socket-io/index.js";
import { Roster } from "../src/socket-io/roster.js";
import { count, gateAppends, settle, start, until } from "./socket-io-servers.js";

it("writes nothing for idle namespaces, and counts only the servers that have one", async () => {
  const { node, serve, b } = await start();
  const getCommand = vi.fn(Reflect.get);
  const commands = new Proxy(node.commands, { get: (all, name) => getCommand(all, name) });
  const a = await serve({ ...node, commands });
  getCommand.mockClear();
  for (const n of count(300)) a.io.of(`/team-${n}`);
  b.io.of("/team-0");
  await sleep(6_000);
  expect(getCommand).not.toHaveBeenCalled();
  expect(await a.io.of("/team-0").adapter.serverCount()).toBe(2);
  expect(await a.io.of("/team-1").adapter.serverCount()).toBe(1);
});

it("counts a server that started during an outage", async () => {
  const { node, a } = await start();
  let isDown = true;
  const commands = new Proxy(node.commands, {
    get: (all, name) => (input: unknown) =>
      isDown ? Promise.reject(new Error("No quorum")) : Reflect.get(all, name)(input),
  });
  const onError = vi.fn();
  const io = new Server({ adapter: createAdapter({ ...node, commands }, { onError }) });
  onTestFinished(() => io.sockets.adapter.close());
  await until(() => expect(onError.mock.calls.length).toBeGreaterThan(1));
  isDown = false;
  const rows = new Namespace(node, "socket.io-servers");
  await until(async () => expect(await rows.count()).toBe(3));
  expect(await a.io.sockets.adapter.serverCount()).toBe(3);
});

it("omits a server that does not respond, and counts it again when it does", async () => {
  const { node, serve, a } = await start();
  const gate = gateAppends(node);
  const c = await serve(gate.backend);
  gate.close();
  expect(await a.io.fetchSockets()).toHaveLength(2);
  gate.open();
  await settle(a.io, c.client);
  await until(async () => expect(await a.io.fetchSockets()).toHaveLength(3));
});

it("completes every request while other servers close", async () => {
  const { serve, a, b, errors } = await start();
  for (const { client, socket } of [a, b]) {
    await socket.join("tea");
    client.socket.on("ask", (reply) => reply("yes"));
  }
  // This is less than the timeout of a probe.
  const room = a.io.to("tea").timeout(4_500);
  for (const _ of count(5)) {
    const { io } = await serve();
    const requests: Promise<unknown>[] = [];
    const track = (request: Promise<unknown[]>) =>
      requests.push(request.then(({ length }) => length, String));
    // Start requests at every commit, so that the close finds some in each phase.
    const sendRequests = async () => {
      for (const _ of count(6)) {
        track(room.fetchSockets());
        track(room.emitWithAck("ask"));
        await settle(a.io, a.client);
      }
    };
    await sendRequests();
    await Promise.all([sendRequests(), io.close()]);
    expect(new Set(await Promise.all(requests))).toEqual(new Set([2]));
  }
  expect(errors).toEqual([]);
});

it("keeps the acknowledgements of a server that closes before the probe", async () => {
  const { a, b } = await start();
  b.client.socket.on("ask", (reply) => reply("yes"));
  let resume = (): void => undefined;
  const paused = new Promise<void>((resolve) => {
    resume = resolve;
  });
  const spy = vi.spyOn(Roster.prototype, "count");
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementationOnce(function (this: Roster, namespace) {
    return paused.then(() => this.count(namespace));
  });
  const replies = a.io.to(b.socket.id).timeout(20_000).emitWithAck("ask");
  await settle(a.io, b.client);
  // The client sends this acknowledgement after the first.
  await b.socket.emitWithAck("ask");
  await b.io.close();
  resume();
  expect(await replies).toEqual(["yes"]);
});
