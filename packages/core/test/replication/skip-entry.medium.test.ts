import {
  listForJoin,
  members,
  startCluster,
  type TestCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { createClient, type Node, type StateMachine } from "../../src/index.ts";
import { encodeSkip } from "../../src/protocol/envelope.ts";
import { proposeMethod, statusMethod } from "../../src/protocol/methods.ts";
import { bytes, createIdentity, createTestNode, text } from "../support/nodes.ts";
import { getOutcome } from "../support/promises.ts";

const decode = (value: Uint8Array): string => text(value) ?? "";

/**
 * Creates a state machine that appends every command. Unless `isFixed` is set, the command "poison"
 * throws after it has modified the state.
 */
function createJournal(isFixed = false): StateMachine {
  let lines: string[] = [];
  return {
    apply(command) {
      lines = [...lines, decode(command)];
      if (decode(command) === "poison" && !isFixed)
        throw new TypeError("cannot read properties of undefined");
      return bytes(String(lines.length));
    },
    query: () => bytes(lines.join(" ")),
    snapshot: () => [bytes(JSON.stringify(lines))],
    async restore(chunks) {
      let json = "";
      for await (const chunk of chunks) json += decode(chunk);
      lines = JSON.parse(json);
    },
  };
}

/** Creates the same state machine without `snapshot` and `restore`, so it cannot roll back. */
function createPlainJournal(): StateMachine {
  const { apply, query } = createJournal();
  return { apply, query };
}

const read = ({ world }: TestCluster, node: Node): Promise<string> =>
  world.runUntilSettled(node.query(bytes(""))).then(decode);

async function write({ world, leader }: TestCluster, ...words: string[]): Promise<void> {
  for (const word of words) await world.runUntilSettled(leader().propose(bytes(word)));
}

/** Halts all three nodes at the same entry, and returns its index. */
async function haltCluster(cluster: TestCluster): Promise<number> {
  const { world, nodes, leader } = cluster;
  await write(cluster, "a", "b");
  const outcome = await world.runUntilSettled(getOutcome(leader().propose(bytes("poison"))));
  expect(outcome).toMatchObject({ code: "OCTOPII_HALTED", outcome: "unknown" });
  await world.runUntil(() => nodes.every((node) => node.status().halted !== null));
  return leader().status().halted?.index ?? 0;
}

const restart = ({ startNode }: TestCluster, id: number, machine: StateMachine = createJournal()) =>
  startNode(id, { application: () => machine });

describe("a command that makes apply() throw an unexpected error", () => {
  it("reports a reason that the status RPC can encode, even for a malformed message", async () => {
    const { world, leader } = await startCluster(
      () => ({
        ...createJournal(),
        apply: () => {
          throw new Error("\ufeffbad \ud83d");
        },
      }),
      { seed: 79 },
    );
    await world.runUntilSettled(getOutcome(leader().propose(bytes("a"))));
    const { response } = statusMethod;
    expect(response.decode(response.encode(leader().status())).halted?.reason).toMatch(
      /^\ufffdbad \ufffd\./,
    );
  });

  it("halts every replica at that entry, while elections and replication continue", async () => {
    const cluster = await startCluster(createJournal, { seed: 80 });
    const { world, nodes, leader } = cluster;
    const observed: unknown[] = [];
    for (const node of nodes)
      node.events.on("replica:halted", ({ index, error }) =>
        observed.push([node.id, index, String(error)]),
      );
    const index = await haltCluster(cluster);
    for (const node of nodes) {
      expect(node.status()).toMatchObject({
        appliedIndex: index - 1,
        halted: {
          index,
          reason: expect.stringMatching(/^cannot read properties of undefined\. .*skip/),
        },
      });
      for (const consistency of ["stale", "linearizable"] as const) {
        const rejected = await world.runUntilSettled(
          getOutcome(node.query(bytes(""), { consistency })),
        );
        expect(rejected).toMatchObject({ code: "OCTOPII_HALTED", details: { index } });
      }
      const rejected = await world.runUntilSettled(getOutcome(node.propose(bytes("c"))));
      expect(rejected).toMatchObject({ code: "OCTOPII_HALTED", outcome: "failed" });
    }
    expect(observed.sort()).toEqual(
      nodes.map(({ id }) => [id, index, "TypeError: cannot read properties of undefined"]),
    );
    const next = nodes.find((node) => !node.isLeader) as Node;
    await world.runUntilSettled(leader().transferLeadership(next.id));
    expect(next.isLeader).toBe(true);
  });

  it("is skipped on every replica by skipEntry(), which rolls back partial changes", async () => {
    const cluster = await startCluster(createJournal, { seed: 81 });
    const { world, nodes, follower } = cluster;
    const index = await haltCluster(cluster);
    const resumed = nodes.map(
      (node) => new Promise<void>((resolve) => node.events.once("replica:resumed", resolve)),
    );
    await world.runUntilSettled(follower().skipEntry(index));
    await world.runUntilSettled(Promise.all(resumed));
    await write(cluster, "c");
    for (const node of nodes) expect(await read(cluster, node)).toBe("a b c");
    // skipEntry() is idempotent.
    await world.runUntilSettled(follower().skipEntry(index));
    expect(nodes.map((node) => node.status().halted)).toEqual([null, null, null]);
  });

  it("stays skipped after a restart, join or snapshot, even with a fixed apply()", async () => {
    const cluster = await startCluster(createJournal, { seed: 82 });
    const { world, leader } = cluster;
    const index = await haltCluster(cluster);
    await world.runUntilSettled(leader().skipEntry(index));
    await write(cluster, "c");
    const other = cluster.nodes.find((node) => !node.isLeader)?.id ?? 0;
    for (const machine of [createJournal(), createJournal(true)])
      expect(await read(cluster, await restart(cluster, other, machine))).toBe("a b c");
    for (const [id, isFixed] of [
      [4, false],
      [5, true],
    ] as const) {
      const own = { id, address: `n${id}:7000` };
      const node = createTestNode(
        world.process(`n${id}`, createIdentity(id)),
        id,
        createJournal(isFixed),
        [],
        {
          members: listForJoin(own.id, own.address),
          join: true,
        },
      );
      await world.runUntilSettled(node.start());
      await world.runUntilSettled(leader().addLearner(id, own.address));
      expect(await read(cluster, node)).toBe("a b c");
    }
    await world.runUntilSettled(leader().snapshot());
    await write(cluster, "d");
    expect(await read(cluster, await restart(cluster, leader().id))).toBe("a b c d");
  });

  it("can be skipped after all nodes restarted from a snapshot", async () => {
    const cluster = await startCluster(createJournal, { seed: 83 });
    const { world, nodes, leader } = cluster;
    await write(cluster, "1", "2", "3");
    for (const node of nodes) await world.runUntilSettled(node.snapshot());
    const index = await haltCluster(cluster);
    for (const { id } of members) world.process(`n${id}`).crash();
    for (const { id } of members) await restart(cluster, id);
    await world.runUntil(
      () =>
        nodes.some((node) => node.isLeader) && nodes.every((node) => node.status().halted !== null),
    );
    await world.runUntilSettled(leader().skipEntry(index));
    await write(cluster, "c");
    for (const node of nodes) expect(await read(cluster, node)).toBe("1 2 3 a b c");
  });

  it("is not skipped if the index is wrong or any member has applied it", async () => {
    const cluster = await startCluster(createJournal, { seed: 84 });
    const { world, nodes, leader } = cluster;
    const index = await haltCluster(cluster);
    expect(await world.runUntilSettled(getOutcome(leader().skipEntry(index - 1)))).toMatchObject({
      code: "OCTOPII_CORE_CHANGE_REJECTED",
      message: `Cannot skip the entry: the leader, node ${leader().id}, has not halted at entry ${index - 1}, but at entry ${index}.`,
    });
    const other = nodes.find((node) => !node.isLeader)?.id ?? 0;
    const fixed = await restart(cluster, other, createJournal(true));
    await world.runUntil(() => fixed.status().appliedIndex >= index);
    expect(await world.runUntilSettled(getOutcome(leader().skipEntry(index)))).toMatchObject({
      code: "OCTOPII_CORE_CHANGE_REJECTED",
      message: expect.stringContaining(`node ${other} applied entry ${index}`),
    });
    // Fix the other nodes too. No command is lost.
    for (const { id } of members) if (id !== other) await restart(cluster, id, createJournal(true));
    await world.runUntil(() => nodes.some((node) => node.isLeader));
    for (const node of nodes) expect(await read(cluster, node)).toBe("a b poison");
  });

  it("is skipped after a restart if the state machine cannot roll back", async () => {
    const cluster = await startCluster(createPlainJournal, { seed: 85 });
    const { world, nodes, leader } = cluster;
    const index = await haltCluster(cluster);
    await world.runUntilSettled(leader().skipEntry(index));
    await world.runUntil(() => nodes.every((node) => node.status().halted?.needsRestart === true));
    for (const node of [...nodes]) {
      await world.runUntilSettled(node.close());
      await restart(cluster, node.id, createPlainJournal());
    }
    await world.runUntil(() => nodes.some((node) => node.isLeader));
    await write(cluster, "c");
    for (const node of nodes) expect(await read(cluster, node)).toBe("a b c");
  });
});

it("rejects a skip entry that a client proposes directly", async () => {
  const { world } = await startCluster(createJournal, { seed: 86 });
  const { transport, clock, scheduler, random } = world.process("client");
  const client = createClient(
    { addresses: members.map(({ address }) => address) },
    { transport, clock, scheduler, random },
  );
  const { createRpc } = await import("@octopii/rpc");
  const connection = await world.runUntilSettled(transport.connect("n1:7000", {}));
  const rpc = createRpc({ clock, scheduler });
  const forged = await world.runUntilSettled(
    getOutcome(rpc.client(connection).call(proposeMethod, encodeSkip(2), { timeoutMs: 1_000 })),
  );
  expect(forged).toMatchObject({
    status: "FAILED_PRECONDITION",
    message: expect.stringContaining("skipEntry"),
  });
  await world.runUntilSettled(client.close());
});
