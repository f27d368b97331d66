import { createRpc } from "@octopii/rpc";
import { members, startCluster, type TestCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import {
  createClient,
  type Node,
  type NodeOptions,
  type Session,
  type StateMachine,
} from "../../src/index.ts";
import { encodeOpen } from "../../src/protocol/envelope.ts";
import { proposeMethod } from "../../src/protocol/methods.ts";
import { bytes, createTestNode, text } from "../support/nodes.ts";
import { encodeSessionCommand } from "../support/session-command.ts";

/** Creates a state machine that appends every command, so that duplicates are visible. */
function journal(): StateMachine & { readonly lines: string[] } {
  const lines: string[] = [];
  return {
    lines,
    apply(command) {
      lines.push(new TextDecoder().decode(command));
      return new TextEncoder().encode(String(lines.length));
    },
    query: () => new TextEncoder().encode(lines.join(",")),
    snapshot: () => [new TextEncoder().encode(JSON.stringify(lines))],
    async restore(chunks) {
      const parts: Uint8Array[] = [];
      for await (const chunk of chunks) parts.push(chunk);
      lines.splice(0, lines.length, ...(JSON.parse(Buffer.concat(parts).toString()) as string[]));
    },
  };
}

const overrides: Partial<NodeOptions> = { snapshotThreshold: 5, trailingEntries: 1 };
const addresses = members.map(({ address }) => address);

function createTestClient({ world }: TestCluster) {
  const { transport, clock, scheduler, random } = world.process("client");
  return createClient({ addresses }, { transport, clock, scheduler, random });
}

/** Returns the applied commands, using a linearizable read. */
async function readLines({ world }: TestCluster, node: Node): Promise<string[]> {
  return (text(await world.runUntilSettled(node.query(new Uint8Array(0)))) ?? "")
    .split(",")
    .filter(Boolean);
}

async function restart({ world }: TestCluster, id: number): Promise<Node> {
  const process = world.process(`n${id}`);
  process.crash();
  const node = createTestNode(process.restart(), id, journal(), [], overrides);
  await world.runUntilSettled(node.start());
  return node;
}

describe("a session", () => {
  it("returns the first result to a retry after a leader change, snapshot and restart", async () => {
    const cluster = await startCluster(journal, { seed: 70, options: overrides });
    const { world, leader, follower } = cluster;
    const client = createTestClient(cluster);
    const session = await world.runUntilSettled(client.openSession());
    expect(text(await world.runUntilSettled(session.propose(bytes("once"))))).toBe("1");
    // The same envelope, as a client would resend it after a lost response.
    const again = {
      session: session.id,
      sequence: 1,
      lowestPendingSequence: 1,
      position: 1,
      command: bytes("once"),
    };
    const { commitIndex } = leader().status();
    const repeat = (node: Node) =>
      world.runUntilSettled(sendRaw(cluster, node, encodeSessionCommand(again)));
    expect(text(await repeat(leader()))).toBe("1");
    await world.runUntilSettled(leader().transferLeadership(follower().id));
    expect(text(await repeat(leader()))).toBe("1");
    for (let i = 0; i < 12; i++) await world.runUntilSettled(leader().propose(bytes(`plain-${i}`)));
    await world.runUntil(() =>
      cluster.nodes.every((node) => node.status().compactedIndex >= commitIndex),
    );
    const nodes: Node[] = [];
    for (const { id } of members) cluster.world.process(`n${id}`).crash();
    for (const { id } of members) nodes.push(await restart(cluster, id));
    await world.runUntil(() => nodes.some((node) => node.isLeader));
    const [first] = nodes as [Node];
    expect(text(await repeat(first))).toBe("1");
    const lines = await readLines(cluster, first);
    expect(lines.filter((line) => line === "once")).toEqual(["once"]);
    expect(lines).toHaveLength(13);
    await world.runUntilSettled(client.close());
  });

  it.each([71, 72, 73, 74])(
    "applies each command once despite leader crashes and partitions (seed %i)",
    async (seed) => {
      const cluster = await startCluster(journal, { seed, options: overrides });
      const { world } = cluster;
      const nodes = [...cluster.nodes];
      const client = createTestClient(cluster);
      const session = await world.runUntilSettled(client.openSession());
      const random = world.random.fork("trouble");
      const sent: string[] = [];
      for (let round = 0; round < 12; round++) {
        const calls = [0, 1, 2].map((i) => {
          const line = `${round}-${i}`;
          sent.push(line);
          return session.propose(bytes(line), { timeoutMs: 60_000 });
        });
        await world.runFor(random.between(0, 8));
        const victim = nodes.findIndex((node) => node.isLeader);
        if (victim >= 0 && random.chance(2, 3)) nodes[victim] = await restart(cluster, victim + 1);
        else world.network.isolate(`n${random.between(1, 3)}`);
        await world.runFor(random.between(50, 400));
        world.network.heal();
        await world.runUntilSettled(Promise.all(calls));
      }
      await world.runUntil(() => nodes.some((node) => node.isLeader));
      for (const node of nodes)
        expect((await readLines(cluster, node)).sort()).toEqual([...sent].sort());
      await world.runUntilSettled(client.close());
    },
  );

  it("fails with SESSION_EXPIRED if it is closed or unknown", async () => {
    const cluster = await startCluster(journal, { seed: 75, options: overrides });
    const { world, leader } = cluster;
    const session = await world.runUntilSettled(leader().openSession());
    await world.runUntilSettled(session.propose(bytes("before")));
    await world.runUntilSettled(session.close());
    await world.runUntilSettled(session.close());
    const error = await world.runUntilSettled(
      session.propose(bytes("after")).catch((reason: unknown) => reason),
    );
    expect(error).toMatchObject({ code: "OCTOPII_CORE_SESSION_EXPIRED", outcome: "failed" });
    const unknown = encodeSessionCommand({
      session: 999,
      sequence: 1,
      lowestPendingSequence: 0,
      position: 1,
      command: bytes("x"),
    });
    const rawError = await world.runUntilSettled(
      sendRaw(cluster, leader(), unknown).catch((reason: unknown) => reason),
    );
    expect(rawError).toMatchObject({ details: { code: "OCTOPII_CORE_SESSION_EXPIRED" } });
    expect(await readLines(cluster, leader())).toEqual(["before"]);
  });

  it("supports concurrent commands and abort signals", async () => {
    const cluster = await startCluster(journal, { seed: 76, options: overrides });
    const { world, leader } = cluster;
    const session: Session = await world.runUntilSettled(leader().openSession());
    const results = await world.runUntilSettled(
      Promise.all(Array.from({ length: 50 }, (_, i) => session.propose(bytes(`${i}`)))),
    );
    expect(new Set(results.map((one) => text(one))).size).toBe(50);
    const reason = new Error("enough");
    await expect(session.propose(bytes("no"), { signal: AbortSignal.abort(reason) })).rejects.toBe(
      reason,
    );
    await expect(session.propose("text" as unknown as Uint8Array)).rejects.toBeInstanceOf(
      TypeError,
    );
    expect(await readLines(cluster, leader())).toHaveLength(50);
  });

  it("passes application commands that look like an envelope through unchanged", async () => {
    const cluster = await startCluster(journal, { seed: 77, options: overrides });
    const { world, leader } = cluster;
    for (const target of [leader(), createTestClient(cluster)])
      await world.runUntilSettled(target.propose(encodeOpen()));
    const lines = await readLines(cluster, leader());
    expect(lines).toEqual([0, 1].map(() => new TextDecoder().decode(encodeOpen())));
  });
});

/** Proposes an encoded envelope directly over RPC, as another client implementation might. */
async function sendRaw(
  { world }: TestCluster,
  node: Node,
  envelope: Uint8Array,
): Promise<Uint8Array> {
  const { transport, clock, scheduler } = world.process("raw");
  const rpc = createRpc({ clock, scheduler });
  const connection = await transport.connect(`n${node.id}:7000`);
  try {
    return await rpc.client(connection).call(proposeMethod, envelope, { timeoutMs: 10_000 });
  } finally {
    connection.close(0, "done");
  }
}
