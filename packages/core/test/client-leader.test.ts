import type { Transport } from "@octopii/interfaces";
import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import { createClient, type Node, Rejection, type StateMachine } from "../src/index.js";
import { bytes, start } from "./support/cluster.js";

beforeAll(() => prepareWalrus());

/** Answers each query with the id of its node, and rejects each command. */
const telling = (id: number): StateMachine => ({
  apply: () => {
    throw new Rejection("no");
  },
  query: () => Uint8Array.of(id),
});

/** A cluster, and a client that begins with a follower. */
async function lab({ listsLeader = true } = {}) {
  let made = 0;
  const cluster = await start(130, () => telling(++made));
  const { world, nodes } = cluster;
  const leader = cluster.leader();
  const followers = nodes.filter((node) => node !== leader) as [Node, Node];
  const addresses = [...followers, ...(listsLeader ? [leader] : [])].map(({ id }) => `n${id}:7000`);
  const { clock, scheduler } = world.process("client");
  // As with the real transports, a dead connection is noticed no sooner than a call's time is up.
  const inner = world.process("client").createTransport({ idleTimeoutMs: 10_000 });
  const dials: string[] = [];
  const transport: Transport = {
    listen: (...given) => inner.listen(...given),
    connect: (address, options) => {
      dials.push(address);
      return inner.connect(address, options);
    },
    close: () => inner.close(),
  };
  const random = { uint32: () => 0, bytes: (n: number) => new Uint8Array(n), fork: () => random };
  const client = createClient({ addresses }, { transport, clock, scheduler, random });
  /**
   * Who answers the last of some queries, none of which has time to wait for a member that is
   * silent.
   */
  const servedBy = async (queries: number): Promise<number | undefined> => {
    let id: number | undefined;
    for (let i = 0; i < queries; i++) {
      await world.runFor(600);
      [id] = await world.runUntilSettled(client.query(bytes(""), { timeoutMs: 200 }));
    }
    return id;
  };
  return { world, leader, followers, client, dials, servedBy };
}

describe("a client that begins with a follower", () => {
  it("finds the leader, stays with it after a rejection, and finds the next one", async () => {
    const { world, leader, followers, client, servedBy } = await lab();
    expect(await servedBy(1)).toBe(followers[0].id);
    expect(await servedBy(2)).toBe(leader.id);
    await expect(world.runUntilSettled(client.propose(bytes("x")))).rejects.toThrow(Rejection);
    expect(await servedBy(1)).toBe(leader.id);
    await world.runUntilSettled(leader.transferLeadership(followers[1].id));
    expect(await servedBy(3)).toBe(followers[1].id);
  });

  it("loses no time to a leader that it cannot reach, and does not dial it again and again", async () => {
    const { world, leader, followers, dials, servedBy } = await lab();
    world.network.partition(["client"], [`n${leader.id}`]);
    expect(await servedBy(10)).toBe(followers[0].id);
    expect(dials).toEqual([`n${followers[0].id}:7000`, `n${leader.id}:7000`]);
  });

  it("dials no address that it was not given", async () => {
    const { followers, dials, servedBy } = await lab({ listsLeader: false });
    expect(await servedBy(3)).toBe(followers[0].id);
    expect(dials).toHaveLength(1);
  });
});

describe("a client whose leader falls silent", () => {
  async function silenced() {
    const made = await lab();
    expect(await made.servedBy(3)).toBe(made.leader.id);
    made.world.network.isolate(`n${made.leader.id}`);
    return made;
  }

  it("has its query answered by another member", async () => {
    const { world, followers, client } = await silenced();
    const [id] = await world.runUntilSettled(client.query(bytes(""), { timeoutMs: 3_000 }));
    expect(id).toBe(followers[0].id);
  });

  it("sends later commands elsewhere while one still waits, and that one never again", async () => {
    const { world, client } = await silenced();
    const waiting = client
      .propose(bytes("x"), { timeoutMs: 3_000 })
      .catch((error: unknown) => error);
    await world.runFor(2_100);
    await expect(
      world.runUntilSettled(client.propose(bytes("y"), { timeoutMs: 500 })),
    ).rejects.toThrow(Rejection);
    expect(await world.runUntilSettled(waiting)).toMatchObject({
      code: "OCTOPII_CORE_TIMEOUT",
      outcome: "unknown",
    });
  });
});
