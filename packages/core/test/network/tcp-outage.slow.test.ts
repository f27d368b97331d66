import { defineService, unary } from "@octopii/rpc";
import { getAddress, listForJoin } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { keyValueClient } from "../../src/index.ts";
import { faults, kibibyte, start } from "../support/bulk-cluster.ts";

const writeBytes = 32 * kibibyte;
/** A refusal resets an idle TCP connection at its next keep-alive, which is within this time. */
const resetMs = 6_000;

/** Starts two members, of which `role` writes faster than their link carries. */
async function startSlow(role: string) {
  const cluster = await start();
  const { world, from, to, overQuic } = cluster;
  const writer = role === "leader" ? cluster.leader : cluster.node(cluster.followerId);
  const link = { bytesPerSecond: 1_024 * kibibyte };
  world.network.configureLink(from, to, link);
  world.network.configureLink(to, from, link);
  const put = (timeoutMs: number) =>
    keyValueClient(writer).put("key", new Uint8Array(writeBytes), { timeoutMs });
  return {
    ...cluster,
    writer,
    burst: (count: number, timeoutMs = 60_000) =>
      Promise.allSettled(Array.from({ length: count }, () => put(timeoutMs))),
    countQuicBytes: () =>
      overQuic
        .map((connection) => connection.stats())
        .reduce((sum, { bytesSent, bytesReceived }) => sum + bytesSent + bytesReceived, 0),
  };
}

async function startWithoutTcp(role: string) {
  const cluster = await startSlow(role);
  for (const host of [cluster.from, cluster.to]) cluster.world.network.refuse(`${host}.tcp`);
  await cluster.world.runFor(resetMs);
  return cluster;
}

const listFailed = (results: PromiseSettledResult<unknown>[]) =>
  results.flatMap((result) => (result.status === "rejected" ? [String(result.reason)] : []));

describe.each(["leader", "follower"])("a backlog of the %s's writes", (role) => {
  it.each(Object.entries(faults))("moves to TCP after each time that it %s", async (_, block) => {
    const cluster = await startSlow(role);
    const { world, leader, writer, from, to, run, burst, countQuicBytes, listOpen } = cluster;
    const { term } = leader.status();
    for (const outageMs of [500, 30_000]) {
      const fault = block(role === "leader" ? cluster : { ...cluster, from: to, to: from });
      await world.runFor(resetMs);
      // This light load lengthens the delay between dials.
      for (const end = world.now() + outageMs; world.now() < end; await world.runFor(500))
        await run(burst(1));
      const writing = burst(250);
      await world.runFor(2_000);
      fault.heal();
      await world.runFor(2_500);
      expect(listOpen().map(({ by }) => by)).toContain(writer.id);
      const before = countQuicBytes();
      expect(listFailed(await run(writing))).toEqual([]);
      expect(countQuicBytes() - before).toBeLessThan(512 * kibibyte);
      await world.runFor(12_000);
    }
    expect(leader.status().term).toBe(term);
  });

  it("uses most of the link if TCP never returns", async () => {
    const { run, burst } = await startWithoutTcp(role);
    // The link carries these 4 MiB in 4 s.
    expect(listFailed(await run(burst(128, 6_500)))).toEqual([]);
  });

  it("is about as fast without TCP at 80 ms, with writes larger than the window", async () => {
    const measure = async (starting: ReturnType<typeof startSlow>): Promise<number> => {
      const { world, from, to, run, writer } = await starting;
      const link = { minDelayMs: 40, bytesPerSecond: 8_192 * kibibyte };
      world.network.configureLink(from, to, link);
      world.network.configureLink(to, from, link);
      const put = () => keyValueClient(writer).put("key", new Uint8Array(512 * kibibyte));
      const startedAt = world.now();
      await run(Promise.all(Array.from({ length: 8 }, put)));
      return world.now() - startedAt;
    };
    const withTcpMs = await measure(startSlow(role));
    expect(await measure(startWithoutTcp(role))).toBeLessThan(1.5 * withTcpMs);
  });

  it("ends soon after the leader changes without TCP", async () => {
    const { world, leader, followerId, run, burst } = await startWithoutTcp(role);
    const writing = burst(40);
    await world.runFor(600);
    await run(leader.transferLeadership(followerId));
    const errors = listFailed(await world.runUntilSettled(writing, { withinMs: 3_000 }));
    expect(errors.filter((error) => !error.includes("The leader changed"))).toEqual([]);
    expect(listFailed(await run(burst(4, 3_000)))).toEqual([]);
  });

  it("ends when its node closes without TCP", async () => {
    const { world, writer, run, burst } = await startWithoutTcp(role);
    let hasEnded = false;
    void burst(100).then(() => {
      hasEnded = true;
    });
    await world.runFor(200);
    await run(writer.close());
    expect(hasEnded).toBe(true);
  });
});

it("ends the calls that wait for QUIC as soon as their member has gone", async () => {
  const { world, from, leader, writer, run, burst, overQuic } = await startSlow("follower");
  world.network.refuse(`${from}.tcp`);
  await world.runFor(resetMs);
  void burst(100, 5_000);
  await world.runFor(200);
  const last = keyValueClient(writer).put("key", new Uint8Array(1), { retry: false });
  const startedAt = world.now();
  world.process(`n${leader.id}`).pause();
  for (const connection of overQuic) connection.close(0, "gone");
  await expect(run(last)).rejects.toMatchObject({ outcome: "failed" });
  expect(world.now() - startedAt).toBeLessThan(500);
});

it.each([300, 1_500, 30_000])("delivers a snapshot whose TCP stalls for %i ms", async (stallMs) => {
  const cluster = await start({}, { trailingEntries: 0 });
  const { world, leader, from, run, dialed } = cluster;
  const value = world.process(from).random.bytes(256 * kibibyte);
  for (let key = 0; key < 8; key++) await run(keyValueClient(leader).put(`${key}`, value));
  await run(leader.snapshot());
  const { term, commitIndex } = leader.status();
  const options = { join: getAddress(1), members: listForJoin(3) };
  const joiner = cluster.create(3, { options });
  world.network.configureLink(from, "n3", { bytesPerSecond: 1_024 * kibibyte });
  const starting = joiner.start();
  const isSending = ({ connection }: (typeof dialed)[number]) =>
    connection.peer.nodeId === 3 && connection.stats().bytesSent > value.length;
  await world.runUntil(() => dialed.some(isSending));
  const stalls = [world.network.cut(from, "n3.tcp"), world.network.cut("n3", `${from}.tcp`)];
  for (const stall of stalls) void cluster.sleep(stallMs).then(() => stall.heal());
  expect(joiner.status().appliedIndex).toBe(0);
  // The link carries the snapshot in 2 s.
  await world.runUntil(() => joiner.status().appliedIndex >= commitIndex, { withinMs: 6_000 });
  await run(starting);
  expect(joiner.status().snapshotIndex).toBeGreaterThan(1);
  expect(leader.status().term).toBe(term);
});

describe("calls while TCP is down", () => {
  const app = defineService("app", { save: unary<Uint8Array, null>() });

  async function startCalling() {
    const cluster = await startWithoutTcp("follower");
    cluster.leader.serve(app, { save: () => null });
    const client = cluster.writer.service(app, cluster.leader.id);
    const save = (count: number, bytes: number, timeoutMs: number) => {
      const value = new Uint8Array(bytes);
      const call = () => client.save(value, { timeoutMs });
      return Promise.allSettled(Array.from({ length: count }, call));
    };
    return { ...cluster, save };
  }

  it("let a small one pass the large ones", async () => {
    const { world, run, save } = await startCalling();
    const large = save(8, 512 * kibibyte, 10_000);
    await world.runFor(100);
    expect(listFailed(await run(save(1, 1, 1_000)))).toEqual([]);
    expect(listFailed(await run(large))).toEqual([]);
  });

  it("make the other member dial as soon as they reach it over TCP", async () => {
    const { world, from, to, leader, writer, run, write, listOpen } = await startSlow("follower");
    leader.serve(app, { save: () => null });
    const refusals = [from, to].map((host) => world.network.refuse(`${host}.tcp`));
    await world.runFor(resetMs);
    await write(18_000, { bytes: 16 * kibibyte, pauseMs: 200 });
    for (const refusal of refusals) refusal.heal();
    await run(writer.service(app, leader.id).save(new Uint8Array(64 * kibibyte)));
    expect(listOpen().map(({ by }) => by)).toEqual([writer.id, leader.id]);
  });
});
