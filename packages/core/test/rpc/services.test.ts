import type { PeerIdentity } from "@octopii/interfaces";
import {
  createRouter,
  createRpc,
  defineMethod,
  defineOneWay,
  defineStream,
  type RpcClient,
  RpcError,
  textCodec,
} from "@octopii/rpc";
import { describe, expect, it } from "vitest";
import { startCluster } from "../../../../tools/suite/simulated-cluster.js";
import { keyValueStore, type Node, type NodeDependencies } from "../../src/index.js";
import { bytesMethod } from "../support/bytes-method.js";
import { bytes, createRecordingLogger } from "../support/nodes.js";
import { getOutcome } from "../support/promises.js";

const greet = defineMethod("app.greet", { request: textCodec, response: textCodec });
const feed = defineStream("app.feed", { request: textCodec, response: textCodec });
const shout = defineOneWay("app.shout", textCodec);

/** Starts three nodes that serve application methods. */
async function start(seed: number, dependencies: Partial<NodeDependencies> = {}) {
  const observed: string[] = [];
  const { warnings, logger } = createRecordingLogger();
  const createServices = (id: number) => {
    const services = createRouter();
    services.handle(greet, (name, { peer }) => {
      if (peer.cluster !== "test")
        throw new RpcError("PERMISSION_DENIED", "Only members are greeted.", { outcome: "failed" });
      return `node ${id} greets ${name}, connected as ${peer.name}`;
    });
    services.onOneWay(shout, (message, { peer }) => {
      observed.push(`${id} received ${message} from ${peer.name}`);
    });
    services.handleStream(feed, async function* (requests, { peer }) {
      for await (const request of requests) yield `${request} from ${peer.name}`;
    });
    // These handlers use reserved names and must never be called.
    services.handle(bytesMethod("octopii.propose"), () => bytes("taken over"));
    services.handleStream({ ...feed, name: "octopii.feed" }, (requests) => requests);
    services.handle(bytesMethod("octopii.made-up"), () => bytes("taken over"));
    return services;
  };
  const { world, nodes } = await startCluster(keyValueStore, {
    seed,
    dependencies: (id) => ({ services: createServices(id), logger, ...dependencies }),
    simulation: { transport: {} },
  });
  /** Connects an RPC client with the given identity to node 1. */
  const client = async (name: string, identity: Omit<PeerIdentity, "name">) => {
    const { transport, clock, scheduler } = world.process(name, {
      identity: { name, ...identity },
    });
    const connection = await world.runUntilSettled(transport.connect("n1:7000"));
    return { client: createRpc({ clock, scheduler }).client(connection), connection };
  };
  return { world, nodes, observed, warnings, client };
}

describe("application methods on a node's port", () => {
  it("serves calls from other members and passes the caller's identity", async () => {
    const { world, nodes } = await start(1);
    const [one, two] = nodes as [Node, Node];
    expect(await world.runUntilSettled(one.call(2, greet, "Ada"))).toBe(
      "node 2 greets Ada, connected as n1",
    );
    expect(await world.runUntilSettled(two.call(1, greet, "Bob"))).toBe(
      "node 1 greets Bob, connected as n2",
    );
    const many = Array.from({ length: 100 }, (_, i) => one.call(2, greet, `${i}`));
    expect(new Set(await world.runUntilSettled(Promise.all(many))).size).toBe(100);
  });

  it("serves streams, except to a removed node or under a reserved name", async () => {
    const { world, nodes, client } = await start(7);
    const readFirst = async (caller: RpcClient, method = feed): Promise<unknown> => {
      for await (const response of caller.stream(method, ["hello"])) return response;
      return null;
    };
    const run = (reading: Promise<unknown>) =>
      world.runUntilSettled(reading.catch((error) => error));
    const { client: third } = await client("third", { cluster: "test", nodeId: 3 });
    expect(await run(readFirst(third))).toBe("hello from third");
    expect(await run(readFirst(third, { ...feed, name: "octopii.feed" }))).toMatchObject({
      status: "UNIMPLEMENTED",
    });

    await world.runUntilSettled((nodes[0] as Node).remove(3));
    await world.runFor(500);
    const { client: removed } = await client("removed", { cluster: "test", nodeId: 3 });
    expect(await run(readFirst(removed))).toMatchObject({
      status: "PERMISSION_DENIED",
      outcome: "failed",
    });
  });

  it("receives one-way messages", async () => {
    const { world, nodes, observed } = await start(2);
    expect(nodes[0]?.notify(3, shout, "ping")).toBe(true);
    await world.runUntil(() => observed.length > 0);
    expect(observed).toEqual(["3 received ping from n1"]);
    expect(nodes[0]?.notify(9, shout, "to an unknown member")).toBe(false);
  });

  it("reports an unknown method, and a member that is unavailable", async () => {
    const { world, nodes } = await start(3);
    const unknown = defineMethod("app.unknown", { request: textCodec, response: textCodec });
    const [one] = nodes as [Node];
    expect(await world.runUntilSettled(getOutcome(one.call(2, unknown, "x")))).toMatchObject({
      code: "OCTOPII_RPC_UNIMPLEMENTED",
    });
    const unknownMember = getOutcome(one.call(9, greet, "x", { timeoutMs: 300 }));
    expect(await world.runUntilSettled(unknownMember)).toMatchObject({
      code: "OCTOPII_UNAVAILABLE",
      outcome: "failed",
    });
  });

  it("authorizes by the identity that the transport authenticated", async () => {
    const { world, client } = await start(4);
    const foreign = await client("outsider", { cluster: "elsewhere", nodeId: 2 });
    expect(await world.runUntilSettled(getOutcome(foreign.client.call(greet, "me")))).toMatchObject(
      {
        code: "OCTOPII_RPC_PERMISSION_DENIED",
        message: "Only members are greeted.",
      },
    );
  });
});

describe("built-in methods", () => {
  it("never passes a reserved name to an application handler", async () => {
    const { world, client, warnings } = await start(5);
    const member = await client("member", { cluster: "test", nodeId: null, role: "read-write" });
    const status = await world.runUntilSettled(
      member.client.call(bytesMethod("octopii.status"), bytes("")),
    );
    expect(status.length).toBeGreaterThan(0);
    const proposed = getOutcome(
      member.client.call(bytesMethod("octopii.propose"), bytes("not a key-value command")),
    ).then(String);
    expect(await world.runUntilSettled(proposed)).not.toContain("taken over");
    expect(
      await world.runUntilSettled(
        getOutcome(member.client.call(bytesMethod("octopii.made-up"), bytes(""))),
      ),
    ).toMatchObject({
      code: "OCTOPII_RPC_UNIMPLEMENTED",
    });
    expect(
      warnings.filter((text) => text.includes('"octopii.propose" will never be called')),
    ).toHaveLength(3);
  });

  it("rejects calls and Raft streams from a peer of another cluster", async () => {
    const { world, client } = await start(6);
    const { client: foreign, connection } = await client("outsider", {
      cluster: "elsewhere",
      nodeId: 2,
    });
    for (const method of [
      "octopii.propose",
      "octopii.query",
      "octopii.query-stale",
      "octopii.status",
    ]) {
      expect(
        await world.runUntilSettled(getOutcome(foreign.call(bytesMethod(method), bytes("x")))),
      ).toMatchObject({
        code: "OCTOPII_RPC_PERMISSION_DENIED",
        outcome: "failed",
      });
    }
    const raft = connection.openStream("octopii/raft/1", { unidirectional: true });
    let error: unknown = null;
    raft.onClose = (close) => {
      error = close.error;
    };
    raft.write(new Uint8Array(8));
    await world.runUntil(() => error !== null);
    expect(error).toMatchObject({ by: "stopped", code: 3 });
  });

  it("uses the authorize option if it is set", async () => {
    const { world, client } = await start(7, { authorize: (peer) => peer.name === "operator" });
    for (const [name, code] of [
      ["operator", null],
      ["visitor", "OCTOPII_RPC_PERMISSION_DENIED"],
    ] as const) {
      const { client: caller } = await client(name, {
        cluster: "test",
        nodeId: null,
        role: "read-write",
      });
      const response = await world.runUntilSettled(
        getOutcome(caller.call(bytesMethod("octopii.status"), bytes(""))),
      );
      if (code === null) expect(response).toBeInstanceOf(Uint8Array);
      else expect(response).toMatchObject({ code });
    }
  });
});
