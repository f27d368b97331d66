import { TransportError } from "@octopii/common";
import { describe, expect, it, vi } from "vitest";
import { defineStream, textCodec } from "../../src/index.ts";
import { ask, startServers } from "../support/servers.ts";

const single = { addresses: ["a:1"] };
const long = { timeoutMs: 60_000 };

describe("a channel's dials", () => {
  it.each([1_500, 7_000])("connect over a round trip of %d ms", async (roundTripMs) => {
    const { world, channel, settle } = await startServers({ ...single, connectTimeoutMs: 1_000 });
    world.network.configure({ minDelayMs: roundTripMs / 2 });
    expect(await settle(channel.call(ask, "", long))).toBe("a");
  });

  it("double their timeout up to eightfold, and return to it after a success", async () => {
    const { world, channel, settle, disconnect } = await startServers(single);
    const connect = vi.spyOn(world.process("client").transport, "connect");
    const listTimeouts = () => connect.mock.calls.map(([, options]) => options?.timeoutMs ?? 0);
    world.network.isolate("a");
    await settle(channel.call(ask, "", long));
    expect([...new Set(listTimeouts())]).toEqual([2_000, 4_000, 8_000, 16_000]);
    world.network.heal();
    for (const _ of [1, 2]) {
      await settle(channel.call(ask, ""));
      disconnect("a");
      await world.runFor(100);
    }
    await settle(channel.call(ask, ""));
    expect(listTimeouts().at(-1)).toBe(2_000);
  });

  it("keep their timeout while they are refused", async () => {
    const { world, channel, settle } = await startServers(single);
    const refused = new TransportError("OCTOPII_TRANSPORT_CONNECT_REFUSED", "Refused.");
    const connect = vi.spyOn(world.process("client").transport, "connect");
    connect.mockRejectedValue(refused);
    await settle(channel.call(ask, ""));
    const timeouts = connect.mock.calls.map(([, options]) => options?.timeoutMs);
    expect(timeouts.length).toBeGreaterThan(4);
    expect(new Set(timeouts)).toEqual(new Set([2_000]));
  });

  it("find a host that returns during a long dial within connectTimeoutMs", async () => {
    const { world, channel, settle, countConnections } = await startServers(single);
    const { transport } = world.process("client");
    const connect = transport.connect.bind(transport);
    let isDown = true;
    // The dials that start while the host is down never reach it.
    transport.connect = (address, options) => connect(isDown ? "b:1" : address, options);
    world.network.isolate("b");
    const call = channel.call(ask, "", long);
    await world.runFor(17_000);
    isDown = false;
    const returnedAt = world.now();
    expect(await settle(call)).toBe("a");
    expect(world.now() - returnedAt).toBeLessThanOrEqual(2_000);
    await world.runFor(20_000);
    expect(countConnections("a")).toBe(1);
  });
});

describe("a channel whose connection may have been dropped", () => {
  const echo = defineStream("echo", { request: textCodec, response: textCodec });

  async function start(options: Parameters<typeof startServers>[0] = single) {
    const servers = await startServers(options);
    const { world, routers, channel, settle } = servers;
    const received: string[] = [];
    routers.a.remove(ask.name);
    routers.a.handle(ask, (request) => {
      received.push(request);
      return "a";
    });
    routers.a.handleStream(echo, (requests) => requests);
    await settle(channel.call(ask, "first"));
    received.length = 0;
    const client = world.process("client");
    /** The server forgets the connection, and the client does not notice. */
    const loseConnection = async () => {
      world.process("a").kill();
      await servers.restart("a");
    };
    const pause = async () => {
      client.pause();
      await loseConnection();
      await world.runFor(20_000);
      client.resume();
    };
    return { ...servers, received, client, loseConnection, pause };
  }

  it.each([{}, { retry: false }, { address: "a:1" }, { idempotent: true, retry: false }])(
    "completes a call with %j after a pause",
    async (options) => {
      const { channel, settle, pause, received } = await start();
      await pause();
      expect(await settle(channel.call(ask, "next", options))).toBe("a");
      expect(received).toEqual(["next"]);
    },
  );

  it("completes a stream after a pause", async () => {
    const { channel, settle, pause } = await start();
    await pause();
    const responses = channel.stream(echo, new Set(["x"]).values())[Symbol.asyncIterator]();
    expect(await settle(responses.next())).toMatchObject({ value: "x" });
  });

  it("completes a call after a suspension, which only the wall clock shows", async () => {
    const { channel, settle, client, loseConnection } = await start();
    await loseConnection();
    client.stepWallClock(3_600_000);
    expect(await settle(channel.call(ask, ""))).toBe("a");
  });

  it.each(["lost", "healthy"])(
    "keeps a burst in order if it is %s, with one ping",
    async (state) => {
      const { world, channel, settle, pause, received } = await start();
      await (state === "lost" ? pause() : world.runFor(6_000));
      const before = channel.stats().callsStarted;
      const requests = Array.from({ length: 20 }, (_, at) => String(at));
      const calls = requests.map((one, at) => channel.call(ask, one, { idempotent: at % 2 === 1 }));
      await settle(Promise.all(calls));
      expect(received).toEqual(requests);
      await settle(channel.call(ask, ""));
      expect(channel.stats().callsStarted - before).toBe(requests.length + 2);
    },
  );

  it("queues a large burst during the check, instead of dialing for each call", async () => {
    const { channel, settle, client, pause, received } = await start();
    await pause();
    const setTimer = vi.spyOn(client.scheduler, "setTimer");
    const requests = Array.from({ length: 1_000 }, (_, at) => String(at));
    await settle(Promise.all(requests.map((request) => channel.call(ask, request))));
    expect(received).toEqual(requests);
    expect(setTimer.mock.calls.length).toBeLessThan(requests.length);
  });

  it("lets a large burst wait for a blocked server until its deadline", async () => {
    const { world, channel, settle } = await start();
    await world.runFor(6_000);
    world.process("a").pause();
    const calls = Promise.all(Array.from({ length: 100 }, () => channel.call(ask, "")));
    await world.runFor(7_000);
    world.process("a").resume();
    expect(await settle(calls)).toEqual(Array(100).fill("a"));
  });

  it("completes the calls that waited for room during a pause", async () => {
    const { world, channel, settle, client, loseConnection, received } = await start({
      ...single,
      maxOutboundCalls: 1,
    });
    const first = new AbortController();
    world.process("a").pause();
    channel.call(ask, "sent", { ...long, signal: first.signal }).catch(() => undefined);
    const waiting = channel.call(ask, "waiting", long);
    await loseConnection();
    client.stepWallClock(3_600_000);
    first.abort();
    expect(await settle(waiting)).toBe("a");
    expect(received).toContain("waiting");
  });

  it("sends the call to another server if the first stays silent", async () => {
    const { world, channel, settle } = await start({});
    await world.runFor(6_000);
    world.network.isolate("a");
    expect(await settle(channel.call(ask, ""))).toBe("b");
  });

  it("waits for a server that is only blocked", async () => {
    const { world, channel, settle } = await start();
    await world.runFor(6_000);
    world.process("a").pause();
    const call = channel.call(ask, "", { retry: false });
    await world.runFor(7_000);
    world.process("a").resume();
    expect(await settle(call)).toBe("a");
  });

  it("reports a call whose deadline ends during the check as failed", async () => {
    const { world, channel, settle } = await start();
    await world.runFor(6_000);
    world.network.isolate("a");
    const error = await settle(channel.call(ask, "", { timeoutMs: 500 }));
    expect(error).toMatchObject({ status: "DEADLINE_EXCEEDED", outcome: "failed" });
  });

  it("still takes turns between servers", async () => {
    const { world, channel, settle } = await start({ loadBalancing: "round-robin" });
    const responses = new Set<unknown>();
    for (const _ of [1, 2]) {
      await world.runFor(6_000);
      responses.add(await settle(channel.call(ask, "")));
    }
    expect(responses).toEqual(new Set(["a", "b"]));
  });
});

it("keeps a long upload on its server, which round robin does not take for frozen", async () => {
  const { world, channel, settle } = await startServers({ loadBalancing: "round-robin" });
  await settle(channel.call(ask, ""));
  await world.runFor(100);
  world.network.configure({ bytesPerSecond: 80_000 });
  const before = channel.stats().callsStarted;
  await settle(channel.call(ask, "x".repeat(600_000), { ...long, idempotent: true }));
  expect(channel.stats().callsStarted - before).toBe(1);
});
