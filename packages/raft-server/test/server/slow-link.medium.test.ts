import { buffer } from "node:stream/consumers";
import type { StateMachine } from "@octopii/raft";
import type { LinkOptions } from "@octopii/testing";
import { describe, expect, it, vi } from "vitest";
import { createCluster } from "./cluster.ts";

const entryBytes = 500_000;
const narrow = { bytesPerSecond: 125_000, minDelayMs: 20 };
const distant = { minDelayMs: 350 };

/** Starts three servers with default timing. Node 1 leads, and node 3 is behind the link. */
async function startBehind(link: LinkOptions) {
  const cluster = createCluster();
  const { world, getServer } = cluster;
  const sizes = new Map<number, number>();
  const add = (id: number, bytes: number): number => {
    sizes.set(id, (sizes.get(id) ?? 0) + bytes);
    return bytes;
  };
  const start = (id: number): Promise<void> => {
    sizes.delete(id);
    const machine: StateMachine<number> = {
      apply: (commands) => commands.map(({ data }) => add(id, data.length)),
      async *snapshot() {
        yield new Uint8Array(sizes.get(id) ?? 0);
      },
      async restore(chunks) {
        sizes.set(id, (await buffer(chunks)).length);
      },
    };
    const options = { logSegmentBytes: 8 * 1024 * 1024 };
    return cluster.start(id, {}, options, machine);
  };
  for (const host of ["n1", "n2"]) {
    world.network.configureLink(host, "n3", link);
    world.network.configureLink("n3", host, link);
  }
  for (const id of [1, 2, 3]) {
    await start(id);
    getServer(id).node.setElectionEnabled(id === 1);
  }
  await world.runUntil(() => getServer(3).node.leaderId === 1);
  const leader = getServer(1).node;
  const propose = (bytes: number) => world.runUntilSettled(leader.propose(new Uint8Array(bytes)));
  /** Returns how long node 3 takes to reach the leader's state. */
  const catchUp = async (): Promise<number> => {
    const startedAt = world.now();
    await world.runUntil(() => sizes.get(3) === sizes.get(1), { withinMs: 120_000 });
    return world.now() - startedAt;
  };
  await propose(1);
  getServer(3).node.setElectionEnabled(true);
  await catchUp();
  cluster.warnings.length = 0;
  return { ...cluster, leader, start, propose, catchUp };
}

describe.for([
  // The limits leave no time to send anything twice over a narrow link.
  ["1 Mbit/s", narrow, 4_600],
  ["160 kbit/s", { ...narrow, bytesPerSecond: 20_000 }, 29_000],
  ["a round trip of 700 ms", distant, 4_600],
] as const)("a member behind a link with %s", ([, link, entryMs]) => {
  it("receives a long entry once, and keeps its leader meanwhile", async () => {
    const { world, getServer, propose, catchUp, warnings } = await startBehind(link);
    await propose(entryBytes);
    const leaders = new Set<number>();
    const sample = (): void => {
      leaders.add(getServer(3).node.leaderId);
      world.scheduler().setTimer(50, sample);
    };
    sample();
    expect(await catchUp()).toBeLessThan(entryMs);
    expect([...leaders]).toEqual([1]);
    expect(warnings).toEqual([]);
  });

  it("completes a quorum for a long entry, without an election", async () => {
    const { world, leader, crash } = await startBehind(link);
    const { currentTerm } = leader.status();
    crash(2);
    await world.runUntilSettled(leader.propose(new Uint8Array(entryBytes), { timeoutMs: entryMs }));
    expect(leader.status()).toMatchObject({ role: "leader", currentTerm });
  });

  it.for(["log", "snapshot"])("catches up by the %s after a restart", async (source) => {
    const { world, leader, crash, start, propose, catchUp, warnings } = await startBehind(link);
    const { currentTerm } = leader.status();
    crash(3);
    // Until its connection times out, the leader would fill the link for the dead process.
    await world.runFor(15_000);
    for (let count = 0; count < 2; count++) await propose(entryBytes);
    if (source === "snapshot") await world.runUntilSettled(leader.snapshot({ compact: "all" }));
    await start(3);
    expect(await catchUp()).toBeLessThan(2 * entryMs + 2_000);
    expect(leader.status()).toMatchObject({ role: "leader", currentTerm });
    expect(warnings).not.toContainEqual(expect.stringMatching(/snapshot/i));
  });
});

it("does not dial an idle member again because its round trip is long", async () => {
  const { world } = await startBehind(distant);
  await world.runFor(10_000);
  const dials = world.processes().map(({ transport }) => vi.spyOn(transport, "connect"));
  await world.runFor(10_000);
  expect(dials.flatMap(({ mock }) => mock.calls).length).toBe(0);
});

it("times out a leader that is cut off in the middle of a long entry", async () => {
  const { world, getServer, propose } = await startBehind(narrow);
  await propose(entryBytes);
  await world.runFor(2_500);
  expect(getServer(3).node.leaderId).toBe(1);
  world.network.partition(["n1", "n2"], ["n3"]);
  // The longest election timeout.
  await world.runFor(2_000);
  expect(getServer(3).node.leaderId).toBe(0);
});
