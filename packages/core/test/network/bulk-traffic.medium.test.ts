import type { Connection, PeerIdentity, Transport } from "@octopii/interfaces";
import { defineService, serverStream, unary } from "@octopii/rpc";
import { createShippingLane } from "@octopii/shipping-lane";
import { asClient, asNode } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { keyValueClient } from "../../src/index.ts";
import { type Cluster, faults, kibibyte, start, startLoaded } from "../support/bulk-cluster.ts";

describe("frequent reads between members with QUIC and TCP", () => {
  /** Reads one key at a time, and returns how long each read took. */
  async function read({ leader, run, world }: Cluster, durationMs: number): Promise<number[]> {
    const times: number[] = [];
    for (const end = world.now() + durationMs; world.now() < end;) {
      const startedAt = world.now();
      await run(keyValueClient(leader).get("missing"));
      times.push(world.now() - startedAt);
    }
    return times;
  }

  it("send most of their rounds on TCP", async () => {
    const cluster = await startLoaded();
    const count = (connections: readonly Connection[]) =>
      connections.reduce((sum, one) => sum + one.stats().bytesSent + one.stats().bytesReceived, 0);
    const overTcp = cluster.dialed.map(({ connection }) => connection);
    const before = { tcp: count(overTcp), quic: count(cluster.overQuic) };
    await read(cluster, 500);
    expect(count(overTcp) - before.tcp).toBeGreaterThan(
      2 * (count(cluster.overQuic) - before.quic),
    );
  });

  it.each(Object.entries(faults))("wait for a heartbeat at most if TCP %s", async (_, block) => {
    const cluster = await startLoaded();
    const { term } = cluster.leader.status();
    block(cluster);
    const times = await read(cluster, 1_500);
    expect(Math.max(...times)).toBeLessThan(120);
    expect(times.filter((ms) => ms > 20).length).toBeLessThanOrEqual(2);
    expect(cluster.leader.status().term).toBe(term);
  });
});

describe("appends between members with QUIC and TCP", () => {
  it("use TCP under load, and leave no connection in a quiet cluster", async () => {
    const { dialed, leader, write, world, listOpen } = await startLoaded();
    const countSent = () => dialed.find(({ by }) => by === leader.id)?.connection.stats().bytesSent;
    const before = countSent() ?? 0;
    await write(1, { bytes: 500 * kibibyte });
    expect(countSent()).toBeGreaterThan(before + 500 * kibibyte);
    await world.runFor(6_000);
    await write(1, { bytes: 10 });
    expect([dialed.length, listOpen()]).toEqual([2, []]);
  });

  it.each(Object.entries(faults))("never wait for TCP that %s from the start", async (_, block) => {
    const cluster = await start();
    block(cluster);
    expect(await cluster.write(20_000, { pauseMs: 500 })).toBeLessThan(50);
  });

  it.each(Object.entries(faults))("wait once, under 2 s, for TCP that %s", async (_, block) => {
    const cluster = await startLoaded();
    const { term } = cluster.leader.status();
    const fault = block(cluster);
    expect(await cluster.write(2_000)).toBeLessThan(2_000);
    expect(await cluster.write(12_000, { pauseMs: 300 })).toBeLessThan(50);
    fault.heal();
    await cluster.write(15_000, { pauseMs: 300 });
    expect(cluster.listOpen().map(({ by }) => by)).toContain(cluster.leader.id);
    expect(cluster.leader.status().term).toBe(term);
  });

  it("continue after both protocols were blocked", async () => {
    const { world, from, to, run, put, write, agreeOnLeader } = await startLoaded();
    const fault = world.network.cut(from, to);
    await expect(run(put(10))).rejects.toMatchObject({ outcome: "unknown" });
    fault.heal();
    await agreeOnLeader();
    await write(1_000);
    expect(await write(1_000)).toBeLessThan(50);
  });

  it("use QUIC to a member that does not know the protocol, and rarely ask again", async () => {
    const { world, from, write, dialed, listOpen } = await start();
    const tcp = world.process(from).transport.tcp as Transport;
    const { connect } = tcp;
    tcp.connect = async (address, options) => {
      const connection = await connect(address, options);
      const openStream = connection.openStream.bind(connection);
      connection.openStream = () => openStream("octopii/unknown/1");
      return connection;
    };
    expect(await write(12_000, { bytes: 32 * kibibyte, pauseMs: 500 })).toBeLessThan(50);
    expect([dialed.length, listOpen()]).toEqual([7, []]);
    await write(12_000, { bytes: 32 * kibibyte, pauseMs: 500 });
    expect(dialed).toHaveLength(8);
  });

  it("return to TCP within a second of each short fault, without a warning", async () => {
    const { world, to, leader, write, listOpen, logs } = await startLoaded();
    const findOpen = () => listOpen().find(({ by }) => by === leader.id);
    const load = { bytes: 32 * kibibyte, pauseMs: 100 };
    for (let count = 0; count < 4; count++) {
      const fault = world.network.refuse(`${to}.tcp`);
      findOpen()?.connection.close(0, "reset");
      await write(300, load);
      expect(findOpen()).toBeUndefined();
      fault.heal();
      await write(1_000, load);
      expect(findOpen()).toBeDefined();
      await world.runFor(2_500);
    }
    expect(logs.join()).not.toContain("socketThread");
  });

  it.each(Object.entries(faults))("warn once under load if TCP %s", async (_, block) => {
    const cluster = await startLoaded();
    block(cluster);
    await cluster.write(15_000, { bytes: 32 * kibibyte, pauseMs: 500 });
    const warning = new RegExp(`^${cluster.leader.id} warn .*transportOptions.socketThread`);
    expect(cluster.logs.filter((line) => warning.test(line))).toHaveLength(1);
  });

  it("do not warn about TCP that fails without load", async () => {
    const { world, to, write, logs } = await start();
    world.network.refuse(`${to}.tcp`);
    await write(20_000, { bytes: 32 * kibibyte, pauseMs: 8_000 });
    expect(logs.join()).not.toContain("socketThread");
  });

  it("leave no TCP connection to or from a removed member", async () => {
    const { leader, followerId, run, write, listOpen } = await startLoaded();
    await run(leader.remove(followerId));
    await write(6_000, { pauseMs: 300 });
    expect(listOpen()).toEqual([]);
  });

  it.each([
    ["a node", asNode(9), true],
    ["a client", asClient("admin"), false],
    ["a node of another cluster", { ...asNode(9), cluster: "other" }, false],
  ])("are acknowledged only to a node of the cluster: %s", async (_, identity, isAcknowledged) => {
    const { world, to, run } = await start();
    const { transport } = world.process("dialer", { identity });
    const stream = (await run(transport.connect(`${to}:7000`))).openStream("octopii/bulk/1");
    stream.write(Uint8Array.of(0, 0, 0, 0));
    await world.runFor(500);
    expect(stream.read() !== null).toBe(isAcknowledged);
  });

  it("let only the node that dialed a connection close it as abandoned", async () => {
    const { world, to, run } = await start();
    const sendId = async (name: string, identity: PeerIdentity, protocol: string) => {
      const { transport } = world.process(name, { identity });
      const connection = await run(transport.connect(`${to}:7000`));
      connection.openStream(protocol).write(Uint8Array.of(16, 0, 0, 0, ...new Uint8Array(16)));
      await world.runFor(100);
      return connection;
    };
    const bulk = await sendId("dialer", asNode(8), "octopii/bulk/1");
    const reasons: string[] = [];
    void bulk.closed.then(({ reason }) => reasons.push(reason));
    await sendId("node", asNode(9), "octopii/bulk-close/1");
    await sendId("client", asClient("admin"), "octopii/bulk-close/1");
    await sendId("foreign", { ...asNode(8), cluster: "other" }, "octopii/bulk-close/1");
    expect(reasons).toEqual([]);
    await sendId("same", asNode(8), "octopii/bulk-close/1");
    expect(reasons).toEqual(["abandoned by its dialer"]);
  });

  it("stay on TCP while a large one crosses a slow link", async () => {
    const { world, from, to, write, dialed, listOpen } = await startLoaded();
    world.network.configureLink(from, to, { bytesPerSecond: 320 * kibibyte });
    expect(await write(1, { bytes: 900 * kibibyte })).toBeGreaterThan(2_500);
    expect([dialed.length, listOpen().length]).toEqual([2, 2]);
  });

  it.each(["from", "to"] as const)(
    "stay on TCP while the process they go %s is busy",
    async (end) => {
      const cluster = await startLoaded();
      const process = cluster.world.process(cluster[end]);
      const stop = process.slowDown(400);
      await cluster.write(4_000);
      stop();
      process.pause();
      await cluster.world.runFor(2_000);
      process.resume();
      await cluster.world.runFor(600);
      expect([cluster.dialed.length, cluster.listOpen().length]).toEqual([2, 2]);
    },
  );

  it("use TCP to a restarted member at once, whatever failed before", async () => {
    const cluster = await start();
    const fault = cluster.world.network.refuse(`${cluster.to}.tcp`);
    await cluster.write(1_000);
    fault.heal();
    await cluster.restart(cluster.followerId);
    await cluster.write(1_000);
    expect(cluster.listOpen().map(({ by }) => by)).toEqual([cluster.leader.id]);
  });

  it("close their TCP connections with the connection that passed the handshake", async () => {
    const { node, followerId, run, world, listOpen } = await startLoaded();
    await run(node(followerId).close());
    await world.runFor(50);
    expect(listOpen()).toEqual([]);
  });

  it.each([
    [{ serialNumber: "0A" }, 1],
    [{ nodeId: 9 }, 0],
    [{ cluster: "other" }, 0],
  ])("with a certificate that has %o, use %i TCP connections", async (change, count) => {
    const { certificate, write, listOpen } = await start();
    certificate.change = change;
    await write(1_000);
    expect(listOpen()).toHaveLength(count);
  });

  it("are not sent to another process with the member's certificate", async () => {
    const { world, from, followerId, write } = await start();
    const protocols = new Set<string>();
    await world.process("clone", { identity: asNode(followerId) }).transport.listen({
      address: "clone:7000",
      onConnection(connection) {
        connection.onStream = (stream) => {
          protocols.add(stream.protocol);
          stream.write(Uint8Array.of(4, 0, 0, 0, 1, 2, 3, 4));
        };
      },
    });
    const tcp = world.process(from).transport.tcp as Transport;
    const { connect } = tcp;
    tcp.connect = (_address, options) => connect("clone:7000", options);
    expect(await write(1_000)).toBeLessThan(50);
    expect([...protocols]).toEqual(["octopii/bulk/1"]);
  });
});

describe("calls between members with QUIC and TCP", () => {
  const app = defineService("app", {
    read: unary<number, Uint8Array>({ idempotent: true }),
    record: unary<[id: number, padding?: Uint8Array], null>(),
    wait: unary<number, null>(),
    pause: serverStream<number, string>(),
  });

  /** The follower calls the leader. */
  async function startCalling() {
    const cluster = await start();
    const { world, leader, run, followerId, dialed } = cluster;
    const { scheduler } = world.process(cluster.from);
    const wait = (ms: number) =>
      new Promise<null>((resolve) => scheduler.setTimer(ms, () => resolve(null)));
    const recorded: number[] = [];
    leader.serve(app, {
      read: (bytes) => new Uint8Array(bytes),
      record([id]) {
        recorded.push(id);
        return null;
      },
      wait,
      async *pause(ms) {
        yield "first";
        await wait(ms);
        yield "last";
      },
    });
    const client = cluster.node(followerId).service(app, leader.id);
    const read = async (count: number, bytes: number, pauseMs: number) => {
      for (let index = 0; index < count; index++) {
        await run(client.read(bytes));
        await world.runFor(pauseMs);
      }
    };
    const getStats = () => dialed.find(({ by }) => by === followerId)?.connection.stats();
    return { ...cluster, client, recorded, read, getStats, load: () => read(4, 100_000, 50) };
  }

  it("use TCP for forwarded writes", async () => {
    const { node, followerId, run, world, getStats } = await startCalling();
    for (let count = 0; count < 8; count++) {
      await run(keyValueClient(node(followerId)).put("key", new Uint8Array(100_000)));
      await world.runFor(50);
    }
    expect(getStats()?.bytesSent).toBeGreaterThan(500_000);
  });

  it("use TCP for large responses, but neither open nor keep it for small ones", async () => {
    const { read, load, dialed, listOpen, getStats } = await startCalling();
    await read(50, 1_000, 300);
    expect(dialed).toEqual([]);
    await load();
    expect(getStats()?.bytesReceived).toBeGreaterThan(200_000);
    await read(40, 1_000, 300);
    expect(listOpen()).toEqual([]);
  });

  it.each([1, 200])("use TCP for a sudden megabyte in %i calls", async (count) => {
    const { client, run, recorded, getStats } = await startCalling();
    const ids = Array.from({ length: count }, (_, id) => id);
    await run(Promise.all(ids.map((id) => client.record([id, new Uint8Array(1_000_000 / count)]))));
    expect(recorded).toEqual(ids);
    expect(getStats()?.bytesSent).toBeGreaterThan(900_000);
  });

  it("keep TCP open until a slow call has ended", async () => {
    const { load, client, run, world, listOpen } = await startCalling();
    await load();
    await run(client.wait(12_000, { timeoutMs: 20_000 }));
    expect(listOpen()).toHaveLength(1);
    await world.runFor(6_000);
    expect(listOpen()).toEqual([]);
  });

  it("keep TCP open for a silent stream, until it ends unread", async () => {
    const { client, run, world, listOpen } = await startCalling();
    const messages = client.pause(12_000)[Symbol.asyncIterator]();
    await run(messages.next());
    await world.runFor(11_000);
    expect(listOpen()).toHaveLength(1);
    await world.runFor(7_000);
    expect(listOpen()).toEqual([]);
    expect(await run(messages.next())).toMatchObject({ value: "last" });
  });

  it.each(Object.entries(faults))("meet their deadlines if TCP always %s", async (_, block) => {
    const cluster = await startCalling();
    block({ ...cluster, from: cluster.to, to: cluster.from });
    const messages = cluster.client.pause(0, { timeoutMs: 300 })[Symbol.asyncIterator]();
    expect(await cluster.run(messages.next())).toMatchObject({ value: "first" });
    await cluster.load();
    await cluster.run(cluster.client.record([1], { timeoutMs: 50 }));
  });

  it("do not spend a short deadline on waiting for a blocked dial", async () => {
    const { client, run, world, from, to, recorded } = await startCalling();
    world.network.cut(to, `${from}.tcp`);
    const pending = Promise.all([client.wait(2_000), client.read(100_000)]);
    await world.runFor(50);
    await run(Promise.all([client.record([1]), client.record([2], { timeoutMs: 300 }), pending]));
    expect(recorded).toEqual([1, 2]);
  });

  it("are repeated after a stall only if they are idempotent", async () => {
    const { load, client, run, world, from, to, recorded } = await startCalling();
    await load();
    world.network.cut(to, `${from}.tcp`);
    expect(await run(Promise.allSettled([client.record([1]), client.read(1)]))).toMatchObject([
      { reason: { code: "OCTOPII_UNAVAILABLE", outcome: "unknown" } },
      { status: "fulfilled" },
    ]);
    await run(client.record([2]));
    expect(recorded).toEqual([2]);
  });

  it("stay on TCP while a large response crosses a slow link", async () => {
    const { load, read, world, from, to, dialed, listOpen } = await startCalling();
    await load();
    world.network.configureLink(from, to, { bytesPerSecond: 320 * kibibyte });
    await read(1, 900 * kibibyte, 0);
    expect([dialed.length, listOpen().length]).toEqual([1, 1]);
  });

  it.each([30_000, 300_000])("of %i bytes keep their order as they move to TCP", async (bytes) => {
    const { client, run, world, from, to, recorded, getStats } = await startCalling();
    world.network.configureLink(to, from, { bytesPerSecond: 8_000_000 });
    const calls: Promise<null>[] = [];
    const send = () => calls.push(client.record([calls.length, new Uint8Array(bytes)]));
    // The dial takes so long that the calls queue on QUIC.
    const fault = world.network.cut(to, `${from}.tcp`);
    while (calls.length * bytes < 12_000_000) send();
    await world.runFor(1_050);
    fault.heal();
    for (let count = 0; count < 10; count++) {
      await world.runFor(100);
      send();
    }
    // A small call may overtake the large ones, so only one of their size stays in the queue.
    const expiring = client.record([-1, new Uint8Array(bytes)], { timeoutMs: 20 });
    await expect(run(expiring)).rejects.toMatchObject({ outcome: "failed" });
    await run(Promise.all(calls));
    expect(recorded).toEqual([...calls.keys()]);
    expect(getStats()?.bytesSent).toBeGreaterThan(bytes);
  });

  it("are denied on TCP once their node is removed", async () => {
    const { load, client, run, leader, followerId, recorded } = await startCalling();
    await load();
    await run(leader.remove(followerId));
    await expect(run(client.record([1]))).rejects.toMatchObject({ outcome: "failed" });
    expect(recorded).toEqual([]);
  });
});

describe("a shipping lane between members with QUIC and TCP", () => {
  const content = Uint8Array.from({ length: 4_096 * kibibyte }, (_, index) => index % 251);

  /** Sends `content` at 4 MiB/s, and calls `disturb` after `afterMs`. */
  async function send(disturb: (cluster: Cluster) => unknown, afterMs: number) {
    const cluster = await start({
      onOffer: async (offer) => void (await offer.saveTo("/data/file")),
    });
    const { world, leader, followerId, run } = cluster;
    const startedAt = world.now();
    const options = { name: "file", maxBytesPerSecond: content.length };
    const sending = leader.shippingLane.sendBytes(followerId, content, options);
    if (afterMs > 0) await world.runFor(afterMs);
    disturb(cluster);
    const result = await run(sending);
    const saved = cluster.image(followerId).get("/data/file") ?? new Uint8Array(0);
    expect(Buffer.compare(saved, content)).toBe(0);
    return { ...cluster, result, tookMs: world.now() - startedAt };
  }

  it("does not offer a file again after it has sent all its content", async () => {
    let offers = 0;
    const { leader, followerId, run, world, from, to } = await start({
      onOffer(offer) {
        offers += 1;
        const onProgress = () => void world.network.cut(to, `${from}.tcp`);
        return offer.saveTo("/data/file", { onProgress });
      },
    });
    const sending = leader.shippingLane.sendBytes(followerId, Uint8Array.of(1), { name: "file" });
    await expect(run(sending)).rejects.toMatchObject({
      code: "OCTOPII_LANE_INTERRUPTED",
      outcome: "unknown",
    });
    expect(offers).toBe(1);
  });

  it("continues if the QUIC connection is lost", async () => {
    const { result } = await send(({ overQuic }) => {
      for (const connection of overQuic) connection.close(0, "UDP is blocked");
    }, 300);
    expect(result.resumedBytes).toBeGreaterThan(0);
  });

  it.each([
    [false, asClient("admin"), ["rejected", "rejected"]],
    [true, asClient("read-only"), ["rejected", "fulfilled"]],
    [true, asClient("read-write"), ["fulfilled", "fulfilled"]],
    [true, asNode(6), ["rejected", "rejected"]],
  ])("serves members, and with allowLaneClients %s gives %j %j", async (allows, identity, want) => {
    const { world, leader, followerId, to, run, image } = await start({
      onOffer: async (offer) => void (await offer.saveTo(`/data/${offer.name}`)),
      onRequest: async (request) => void (await request.sendFile(`/data/${request.name}`)),
      ...(allows && { allowLaneClients: true }),
    });
    const bytes = content.subarray(0, 9);
    await run(leader.shippingLane.sendBytes(followerId, bytes, { name: "a" }));
    await run(leader.shippingLane.fetchFile(followerId, "a", "/data/copy"));
    expect(image(leader.id).get("/data/copy")).toEqual(bytes);
    const { transport, clock, scheduler, random, fileSystem } = world.process("v", { identity });
    const lane = createShippingLane({ clock, scheduler, random, fileSystem });
    const connection = await run(transport.connect(`${to}:7000`));
    const offering = lane.sendBytes(connection, bytes, { name: "b" });
    const results = await run(
      Promise.allSettled([offering, lane.fetchFile(connection, "a", "/a")]),
    );
    expect(results.map(({ status }) => status)).toEqual(want);
  });

  it("uses TCP", async () => {
    const { dialed } = await send(() => undefined, 0);
    expect(dialed[0]?.connection.stats().bytesSent).toBeGreaterThan(content.length);
  });

  it.each(Object.entries(faults))("uses QUIC if TCP %s from the start", async (_, block) => {
    expect((await send(block, 0)).tookMs).toBeLessThan(1_000 + 2_000);
  });

  it.each(Object.entries(faults))("resumes on QUIC if TCP %s later", async (_, block) => {
    const { result, tookMs } = await send(block, 300);
    expect(result.resumedBytes).toBeGreaterThan(0);
    expect(tookMs).toBeLessThan(1_000 + 2_000);
  });
});
