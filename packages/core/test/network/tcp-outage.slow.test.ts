import { describe, expect, it } from "vitest";
import { keyValueClient } from "../../src/index.js";
import { faults, kibibyte, start } from "../support/bulk-cluster.js";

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
    const { world, from, to, run, burst } = await startSlow(role);
    world.network.refuse(`${from}.tcp`);
    world.network.refuse(`${to}.tcp`);
    await world.runFor(resetMs);
    // The link carries these 4 MiB in 4 s.
    expect(listFailed(await run(burst(128, 6_500)))).toEqual([]);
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
