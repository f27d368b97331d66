import { cborCodec, createRouter, defineMethod, type RpcContext, textCodec } from "@octopii/rpc";
import {
  asNode,
  getAddress,
  getSystem,
  startCluster,
  type TestCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { toRpcError } from "../../src/client/index.ts";
import {
  createClient,
  keyValueClient,
  keyValueStore,
  type Node,
  type Session,
} from "../../src/index.ts";
import type { EmbeddedNode } from "../../src/internal.ts";
import { adminMethod } from "../../src/protocol/admin-request.ts";
import { queryMethod } from "../../src/protocol/methods.ts";
import { counter, counterClient } from "../support/counter.ts";
import { bytes, text } from "../support/nodes.ts";
import { captureError } from "../support/promises.ts";

/** Opens enough sessions to fill the forwarder. The function returns each in turn. */
async function openCounters(node: Node) {
  const sessions = await Promise.all([1, 2, 3, 4].map(() => node.openSession()));
  let calls = 0;
  return () => counterClient(sessions[calls++ % sessions.length] as Session);
}

describe("a follower's proposal", () => {
  it("is visible to a stale query on that follower", async () => {
    const { world, follower } = await startCluster(keyValueStore);
    const kv = keyValueClient(follower());
    for (const value of ["a", "b", "c"]) {
      const read = kv.put("k", bytes(value)).then(() => kv.get("k", { consistency: "stale" }));
      expect(text(await world.runUntilSettled(read))).toBe(value);
    }
  });

  it.each([1, 2, 3, 4])(
    "is visible there through lost packets and elections, seed %i",
    async (seed) => {
      const cluster = await startCluster(counter, { seed });
      const { world, run } = cluster;
      world.network.configure({ lossPerMillion: 20_000 });
      const sums: number[] = [];
      const write = async (id: number): Promise<void> => {
        const client = counterClient(await cluster.node(id).openSession());
        while (sums.length < 300) {
          const sum = await client.add(1);
          sums.push(sum);
          const seen = await cluster.node(id).query(bytes(""), { consistency: "stale" });
          expect(Number(text(seen))).toBeGreaterThanOrEqual(sum);
        }
      };
      const writing = Promise.all([1, 1, 2, 2, 3, 3].map(write));
      const firstTerm = cluster.leader().status().term;
      for (const count of [50, 150]) {
        while (sums.length < count) await world.runFor(1);
        const fault = world.network.isolate(`n${(await cluster.agreeOnLeader()).id}`);
        await world.runFor(800);
        fault.heal();
      }
      await run(writing);
      expect(cluster.leader().status().term).toBeGreaterThan(firstTerm);
      expect(sums.toSorted((a, b) => a - b)).toEqual(sums.map((_, at) => at + 1));
    },
  );

  it("has an unknown outcome if the follower cannot apply it in time", async () => {
    const { world, leader, follower } = await startCluster(keyValueStore, { seed: 6 });
    const { id } = follower();
    await world.runUntilSettled(keyValueClient(follower()).put("k", bytes("first")));
    const { lastIndex } = leader().status();
    world.process(`n${id}`).disk.stall(60_000);
    const put = keyValueClient(follower()).put("k", bytes("v"), { timeoutMs: 500 });
    expect(await world.runUntilSettled(captureError(put))).toMatchObject({ outcome: "unknown" });
    expect(leader().status().commitIndex).toBe(lastIndex + 1);
  });

  it("waits its turn in a burst, and leaves room for admin and status calls", async () => {
    const { world, leader, follower } = await startCluster(counter, { seed: 7 });
    const adds = Array.from({ length: 5_000 }, () => counterClient(follower()).add(1));
    const others = [follower().promote(leader().id), follower().memberStatus(leader().id)];
    const [sums] = await world.runUntilSettled(Promise.all([Promise.all(adds), ...others]));
    expect(sums.at(-1)).toBe(5_000);
  });

  it("fails while it waits for its turn: at the queue's limit, its deadline or close()", async () => {
    const { world, leader, follower } = await startCluster(counter, {
      seed: 8,
      options: { closeTimeoutMs: 100, tuning: { maxQueuedProposals: 2 } },
    });
    const node = follower();
    const getCounter = await world.runUntilSettled(openCounters(node));
    const add = (timeoutMs: number) =>
      captureError(getCounter().add(1, { timeoutMs, retry: false }));
    world.process(`n${leader().id}`).pause();
    for (let i = 0; i < 4_000; i++) void add(5_000);
    const [late, closed, excess] = [add(10), add(5_000), add(5_000)];
    const busy = { code: "OCTOPII_BUSY", outcome: "failed" };
    expect(await world.runUntilSettled(excess)).toMatchObject(busy);
    expect(await world.runUntilSettled(late)).toMatchObject(busy);
    await world.runUntilSettled(node.close());
    expect(await closed).toMatchObject({ code: "OCTOPII_CLOSED", outcome: "failed" });
  });

  it("does not wait for its turn if it is reserved", async () => {
    const { world, leader, follower } = await startCluster(counter, {
      seed: 8,
      options: { tuning: { maxQueuedProposals: 2 } },
    });
    const node = follower();
    const getCounter = await world.runUntilSettled(openCounters(node));
    world.process(`n${leader().id}`).pause();
    for (let i = 0; i < 4_002; i++) void captureError(getCounter().add(1));
    const method = defineMethod("test.ping", { request: cborCodec(), response: cborCodec() });
    const call = (reserved: boolean) =>
      world.runUntilSettled(
        captureError(
          (node as EmbeddedNode).runOnLeader(method, 0, async () => 0, { reserved, timeoutMs: 20 }),
        ),
      );
    expect(await call(false)).toMatchObject({ code: "OCTOPII_BUSY", outcome: "failed" });
    // It was sent, and the paused leader did not respond.
    expect(await call(true)).toMatchObject({ code: "OCTOPII_TIMEOUT", outcome: "unknown" });
  });

  it("is accepted if clients may not propose", async () => {
    const { world, follower } = await startCluster(keyValueStore, {
      seed: 2,
      dependencies: { remoteProposals: false },
    });
    expect(await world.runUntilSettled(keyValueClient(follower()).put("k", bytes("v")))).toBe(
      false,
    );
  });

  it("has an unknown outcome soon after a frozen leader is replaced", async () => {
    const { world, leader, follower } = await startCluster(keyValueStore, { seed: 3 });
    const kv = keyValueClient(follower());
    await world.runUntilSettled(kv.put("k", bytes("first")));
    world.process(`n${leader().id}`).pause();
    const startedAt = world.now();
    const put = kv.put("k", bytes("v"), { retry: false });
    const error = await world.runUntilSettled(captureError(put));
    expect(error).toMatchObject({ code: "OCTOPII_UNAVAILABLE", outcome: "unknown" });
    expect(world.now() - startedAt).toBeLessThan(900);
  });

  it("fails with proposeAsLeader, which forwards nothing", async () => {
    const { world, leader, follower } = await startCluster(keyValueStore, { seed: 4 });
    const { lastIndex } = leader().status();
    const error = await world.runUntilSettled(
      captureError((follower() as EmbeddedNode).proposeAsLeader(bytes("x"))),
    );
    expect(error).toMatchObject({ code: "OCTOPII_UNAVAILABLE", outcome: "failed" });
    expect(leader().status().lastIndex).toBe(lastIndex);
  });
});

describe("runOnLeader", () => {
  const method = defineMethod("where", { request: textCodec, response: textCodec });

  async function start(deniedOn: (leaderId: number) => number | null = () => null) {
    const checks: string[] = [];
    const run = (node: Node, context?: RpcContext) =>
      (node as EmbeddedNode).runOnLeader(method, "", async () => `node ${node.id}`, { context });
    const cluster: TestCluster = await startCluster(keyValueStore, {
      seed: 5,
      dependencies: (id) => {
        const services = createRouter();
        services.handle(method, (_, context) =>
          run(cluster.nodes[id - 1] as Node, context).catch((error: unknown) =>
            Promise.reject(toRpcError(error)),
          ),
        );
        return {
          services,
          serviceOperations: new Map([[method.name, "propose"]]),
          authorize(peer, operation) {
            if (operation === "propose") checks.push(`${peer.name} on ${id}`);
            return id !== deniedOn(cluster.leader().id);
          },
        };
      },
    });
    const identity = { name: "ada", cluster: "test", nodeId: null, role: "read-write" as const };
    const { transport, clock, scheduler, random } = cluster.world.process("ada", { identity });
    const addresses = [`n${cluster.follower().id}:7000`];
    const client = createClient({ addresses }, { transport, clock, scheduler, random });
    return { ...cluster, checks, client, run };
  }

  it("runs a node's own call on the leader without calling authorize", async () => {
    const { world, nodes, leader, run, checks } = await start();
    for (const node of nodes)
      expect(await world.runUntilSettled(run(node))).toBe(`node ${leader().id}`);
    expect(checks).toEqual([]);
  });

  it("checks a client once on the follower and once on the leader", async () => {
    const { world, leader, follower, client, checks } = await start();
    expect(await world.runUntilSettled(client.call(method, ""))).toBe(`node ${leader().id}`);
    expect(checks).toEqual([`ada on ${follower().id}`, `ada on ${leader().id}`]);
  });

  it("passes the leader's denial on to the client", async () => {
    const { world, client } = await start((leaderId) => leaderId);
    expect(await world.runUntilSettled(captureError(client.call(method, "")))).toMatchObject({
      code: "OCTOPII_PERMISSION_DENIED",
      outcome: "failed",
    });
  });

  it("denies an admin call that names its caller in malformed JSON", async () => {
    const { world, client } = await start();
    const metadata = { "octopii.forwarded": "{" };
    const call = client.call(adminMethod, { type: "demote", id: 1 }, { metadata });
    expect(await world.runUntilSettled(captureError(call))).toMatchObject({
      code: "OCTOPII_PERMISSION_DENIED",
      outcome: "failed",
    });
  });
});

it("denies a member's query that names its caller in malformed JSON, and logs no error", async () => {
  const { world, run, leader, follower, logs } = await startCluster(keyValueStore);
  const process = world.process("member", { identity: asNode(follower().id) });
  const client = createClient({ addresses: [getAddress(leader().id)] }, getSystem(process));
  const call = client.call(queryMethod, bytes(""), { metadata: { "octopii.forwarded": "{" } });
  await expect(run(call)).rejects.toMatchObject({
    code: "OCTOPII_PERMISSION_DENIED",
    outcome: "failed",
  });
  expect(logs.filter((line) => line.includes("RPC handler failed"))).toEqual([]);
});
