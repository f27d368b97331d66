import type { PeerIdentity } from "@octopii/interfaces";
import {
  bidiStream,
  createRouter,
  createRpc,
  createServiceClient,
  defineOneWay,
  defineService,
  defineStream,
  type RpcClient,
  textCodec,
  unary,
} from "@octopii/rpc";
import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { keyValueStore, type Node, type NodeDependencies } from "../../src/index.ts";
import { bytesMethod } from "../support/bytes-method.ts";
import { bytes } from "../support/nodes.ts";
import { getOutcome } from "../support/promises.ts";

const app = defineService("app", {
  greet: unary<string, string>(),
  feed: bidiStream({ request: textCodec, response: textCodec }),
});
const feed = defineStream("app.feed", { request: textCodec, response: textCodec });
const shout = defineOneWay("app.shout", textCodec);

/** Starts three nodes that serve application methods. */
async function start(seed: number, dependencies: Partial<NodeDependencies> = {}) {
  const observed: string[] = [];
  const services = createRouter();
  // These handlers use reserved names and must never be called.
  services.handle(bytesMethod("octopii.propose"), () => bytes("taken over"));
  services.handleStream({ ...feed, name: "octopii.feed" }, (requests) => requests);
  services.handle(bytesMethod("octopii.made-up"), () => bytes("taken over"));
  const { world, nodes } = await startCluster(keyValueStore, {
    seed,
    dependencies: { services, ...dependencies },
    simulation: { transport: {} },
  });
  for (const node of nodes) {
    node.serve(app, {
      greet: (name, { peer }) => `node ${node.id} greets ${name}, connected as ${peer.name}`,
      async *feed(requests, { peer }) {
        for await (const request of requests) yield `${request} from ${peer.name}`;
      },
    });
    node.onNotify(shout, (message, { peer }) => {
      observed.push(`${node.id} received ${message} from ${peer.name}`);
    });
  }
  /** Connects an RPC client with the given identity to node 1. */
  const client = async (name: string, identity: Omit<PeerIdentity, "name">) => {
    const { transport, clock, scheduler } = world.process(name, {
      identity: { name, ...identity },
    });
    const connection = await world.runUntilSettled(transport.connect("n1:7000"));
    return { client: createRpc({ clock, scheduler }).client(connection), connection };
  };
  return { world, nodes, observed, client };
}

describe("application methods on a node's port", () => {
  it("serves calls from other members and passes the caller's identity", async () => {
    const { world, nodes } = await start(1);
    const [one, two] = nodes as [Node, Node];
    expect(await world.runUntilSettled(one.service(app, 2).greet("Ada"))).toBe(
      "node 2 greets Ada, connected as n1",
    );
    expect(await world.runUntilSettled(two.service(app, 1).greet("Bob"))).toBe(
      "node 1 greets Bob, connected as n2",
    );
    const many = Array.from({ length: 100 }, (_, i) => one.service(app, 2).greet(`${i}`));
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
    const { world, nodes, observed, client } = await start(2);
    const admin = await client("admin", { cluster: "test", nodeId: null, role: "admin" });
    admin.client.notify(shout, "from a client");
    await world.runFor(100);
    expect(nodes[0]?.notify(3, shout, "ping")).toBe(true);
    await world.runUntil(() => observed.length > 0);
    expect(observed).toEqual(["3 received ping from n1"]);
    expect(nodes[0]?.notify(9, shout, "to an unknown member")).toBe(false);
  });

  it("reports an unknown method, and a member that is unavailable", async () => {
    const { world, nodes } = await start(3);
    const unknown = defineService("unknown", app.methods);
    const [one] = nodes as [Node];
    expect(
      await world.runUntilSettled(getOutcome(one.service(unknown, 2).greet("x"))),
    ).toMatchObject({
      code: "OCTOPII_RPC_UNIMPLEMENTED",
    });
    const unknownMember = getOutcome(one.service(app, 9).greet("x", { timeoutMs: 300 }));
    expect(await world.runUntilSettled(unknownMember)).toMatchObject({
      code: "OCTOPII_UNAVAILABLE",
      outcome: "failed",
    });
  });

  it("permits exactly the declared callers, and by default only members", async () => {
    const { world, nodes, client } = await start(8);
    const [node] = nodes as [Node];
    const roles = ["admin", "read-write", "read-only"] as const;
    const define = (name: string) => defineService(name, { ping: unary<void>() });
    node.serve(define("default"), { ping: () => undefined });
    for (const callers of roles)
      node.serve(define(callers), { ping: () => undefined }, { callers });
    expect(() =>
      node.serve(define("default"), { ping: () => undefined }, { callers: "read-only" }),
    ).toThrow("already has a handler");
    await world.runUntilSettled(node.addLearner(4, "n4:7000"));
    await world.runFor(500);
    const listPermitted = async (identity: Pick<PeerIdentity, "nodeId" | "role">) => {
      const caller = await client(`as-${identity.role ?? identity.nodeId}`, {
        cluster: "test",
        ...identity,
      });
      const permitted: string[] = [];
      for (const name of ["default", ...roles]) {
        const call = createServiceClient(caller.client, define(name)).ping();
        const error = await world.runUntilSettled(getOutcome(call));
        if (error === undefined) permitted.push(name);
        else expect(error).toMatchObject({ status: "PERMISSION_DENIED", outcome: "failed" });
      }
      return permitted;
    };
    for (const [index, role] of roles.entries())
      expect(await listPermitted({ nodeId: null, role })).toEqual(roles.slice(index));
    expect(await listPermitted({ nodeId: 2 })).toEqual(["default", ...roles]);
    expect(await listPermitted({ nodeId: 4 })).toEqual(["default", "read-write", "read-only"]);
    expect(await listPermitted({ nodeId: 9 })).toEqual([]);
  });

  it("authorizes by the identity that the transport authenticated", async () => {
    const { world, client } = await start(4);
    const foreign = await client("outsider", { cluster: "elsewhere", nodeId: 2 });
    expect(
      await world.runUntilSettled(getOutcome(createServiceClient(foreign.client, app).greet("me"))),
    ).toMatchObject({
      code: "OCTOPII_RPC_PERMISSION_DENIED",
      details: { role: "foreign" },
    });
  });
});

describe("built-in methods", () => {
  it("never passes a reserved name to an application handler", async () => {
    const { world, client, nodes } = await start(5);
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
    const reserved = defineService("octopii", { propose: unary<void>() });
    expect(() => nodes[0]?.serve(reserved, { propose: () => undefined })).toThrow(
      '"octopii.propose" is reserved',
    );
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
