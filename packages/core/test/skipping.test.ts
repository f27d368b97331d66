import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import { createClient, type Node, type StateMachine } from "../src/index.js";
import { encodeSkip } from "../src/protocol/envelope.js";
import { proposeMethod } from "../src/protocol/methods.js";
import {
  bytes,
  identityOf,
  members,
  nodeIn,
  type Started,
  start,
  text,
} from "./support/cluster.js";

beforeAll(() => prepareWalrus());

const decode = (value: Uint8Array): string => text(value) ?? "";

/**
 * Keeps all that it was told, in order. A poisonous command is half applied when it throws. @param
 * isMended - it throws no more.
 */
function diary(isMended = false): StateMachine {
  let lines: string[] = [];
  return {
    apply(command) {
      lines = [...lines, decode(command)];
      if (decode(command) === "poison" && !isMended)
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

/** The same without a way back but a restart. */
function plainDiary(): StateMachine {
  const { apply, query } = diary();
  return { apply, query };
}

const failure = (call: Promise<unknown>): Promise<unknown> => call.catch((error: unknown) => error);
const read = ({ world }: Started, node: Node): Promise<string> =>
  world.runUntilSettled(node.query(bytes(""))).then(decode);

async function write({ world, leader }: Started, ...words: string[]): Promise<void> {
  for (const word of words) await world.runUntilSettled(leader().propose(bytes(word)));
}

/** Three nodes that have all halted at the same entry. @returns its index. */
async function poisoned(cluster: Started): Promise<number> {
  const { world, nodes, leader } = cluster;
  await write(cluster, "a", "b");
  const outcome = await world.runUntilSettled(failure(leader().propose(bytes("poison"))));
  expect(outcome).toMatchObject({ code: "OCTOPII_CORE_HALTED", outcome: "unknown" });
  await world.runUntil(() => nodes.every((node) => node.status().halted !== null));
  return leader().status().halted?.index ?? 0;
}

async function restart(
  { world, nodes }: Started,
  id: number,
  machine: StateMachine = diary(),
): Promise<Node> {
  const process = world.process(`n${id}`);
  process.crash();
  const node = nodeIn(process.restart(), id, machine);
  nodes[id - 1] = node;
  await world.runUntilSettled(node.start());
  return node;
}

describe("a command on which the state machine breaks (RULE 9)", () => {
  it("halts every replica before it, names it, and loses nothing; the nodes go on electing and replicating", async () => {
    const cluster = await start(80, diary);
    const { world, nodes, leader } = cluster;
    const heard: unknown[] = [];
    for (const node of nodes)
      node.events.on("replica:halted", ({ index, error }) =>
        heard.push([node.id, index, String(error)]),
      );
    const index = await poisoned(cluster);
    for (const node of nodes) {
      expect(node.status()).toMatchObject({
        appliedIndex: index - 1,
        halted: {
          index,
          reason: expect.stringMatching(/^cannot read properties of undefined\. .*skip/),
        },
      });
      for (const consistency of ["stale", "linearizable"] as const) {
        const refused = await world.runUntilSettled(
          failure(node.query(bytes(""), { consistency })),
        );
        expect(refused).toMatchObject({ code: "OCTOPII_CORE_HALTED", details: { index } });
      }
      const refused = await world.runUntilSettled(failure(node.propose(bytes("c"))));
      expect(refused).toMatchObject({ code: "OCTOPII_CORE_HALTED", outcome: "failed" });
    }
    expect(heard.sort()).toEqual(
      nodes.map(({ id }) => [id, index, "TypeError: cannot read properties of undefined"]),
    );
    const next = nodes.find((node) => !node.isLeader) as Node;
    await world.runUntilSettled(leader().transferLeadership(next.id));
    expect(next.isLeader).toBe(true);
  });

  it("is skipped by all at an operator's word, whoever is asked; what it had half changed is undone", async () => {
    const cluster = await start(81, diary);
    const { world, nodes, follower } = cluster;
    const index = await poisoned(cluster);
    const resumed = nodes.map(
      (node) => new Promise<void>((resolve) => node.events.once("replica:resumed", resolve)),
    );
    await world.runUntilSettled(follower().skipEntry(index));
    await world.runUntilSettled(Promise.all(resumed));
    await write(cluster, "c");
    for (const node of nodes) expect(await read(cluster, node)).toBe("a b c");
    // Once more is no harm.
    await world.runUntilSettled(follower().skipEntry(index));
    expect(nodes.map((node) => node.status().halted)).toEqual([null, null, null]);
  });

  it("stays skipped for who restarts, joins later, or gets a snapshot, even if it could apply it", async () => {
    const cluster = await start(82, diary);
    const { world, leader } = cluster;
    const index = await poisoned(cluster);
    await world.runUntilSettled(leader().skipEntry(index));
    await write(cluster, "c");
    const other = cluster.nodes.find((node) => !node.isLeader)?.id ?? 0;
    for (const machine of [diary(), diary(true)])
      expect(await read(cluster, await restart(cluster, other, machine))).toBe("a b c");
    for (const [id, isMended] of [
      [4, false],
      [5, true],
    ] as const) {
      const own = { id, address: `n${id}:7000` };
      const node = nodeIn(world.process(`n${id}`, identityOf(id)), id, diary(isMended), [], {
        members: [own],
        join: true,
      });
      await world.runUntilSettled(node.start());
      await world.runUntilSettled(leader().addLearner(id, own.address));
      expect(await read(cluster, node)).toBe("a b c");
    }
    await world.runUntilSettled(leader().snapshot());
    await write(cluster, "d");
    expect(await read(cluster, await restart(cluster, leader().id))).toBe("a b c d");
  });

  it("can be skipped when all nodes were started again meanwhile, and from a snapshot on", async () => {
    const cluster = await start(83, diary);
    const { world, nodes, leader } = cluster;
    await write(cluster, "1", "2", "3");
    for (const node of nodes) await world.runUntilSettled(node.snapshot());
    const index = await poisoned(cluster);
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

  it("is not skipped where any member can apply it, nor another entry, nor by who has no say", async () => {
    const cluster = await start(84, diary);
    const { world, nodes, leader } = cluster;
    const index = await poisoned(cluster);
    expect(await world.runUntilSettled(failure(leader().skipEntry(index - 1)))).toMatchObject({
      code: "OCTOPII_CORE_CHANGE_REJECTED",
      message: `Cannot skip the entry: the leader, node ${leader().id}, has not halted at entry ${index - 1}, but at entry ${index}.`,
    });
    const other = nodes.find((node) => !node.isLeader)?.id ?? 0;
    const mended = await restart(cluster, other, diary(true));
    await world.runUntil(() => mended.status().appliedIndex >= index);
    expect(await world.runUntilSettled(failure(leader().skipEntry(index)))).toMatchObject({
      code: "OCTOPII_CORE_CHANGE_REJECTED",
      message: expect.stringContaining(`node ${other} applied entry ${index}`),
    });
    // So the others are mended as well, and nothing is lost.
    for (const { id } of members) if (id !== other) await restart(cluster, id, diary(true));
    await world.runUntil(() => nodes.some((node) => node.isLeader));
    for (const node of nodes) expect(await read(cluster, node)).toBe("a b poison");
  });

  it("is skipped by a state machine without a way back when its node starts again", async () => {
    const cluster = await start(85, plainDiary);
    const { world, nodes, leader } = cluster;
    const index = await poisoned(cluster);
    await world.runUntilSettled(leader().skipEntry(index));
    await world.runUntil(() => nodes.every((node) => node.status().halted?.needsRestart === true));
    for (const node of [...nodes]) {
      await world.runUntilSettled(node.close());
      await restart(cluster, node.id, plainDiary());
    }
    await world.runUntil(() => nodes.some((node) => node.isLeader));
    await write(cluster, "c");
    for (const node of nodes) expect(await read(cluster, node)).toBe("a b c");
  });
});

it("a client cannot put the decision to skip an entry into the log by itself", async () => {
  const { world } = await start(86, diary);
  const { transport, clock, scheduler, random } = world.process("client");
  const client = createClient(
    { addresses: members.map(({ address }) => address) },
    { transport, clock, scheduler, random },
  );
  const { createRpc } = await import("@octopii/rpc");
  const connection = await world.runUntilSettled(transport.connect("n1:7000", {}));
  const rpc = createRpc({ clock, scheduler });
  const forged = await world.runUntilSettled(
    failure(rpc.client(connection).call(proposeMethod, encodeSkip(2), { timeoutMs: 1_000 })),
  );
  expect(forged).toMatchObject({
    status: "FAILED_PRECONDITION",
    message: expect.stringContaining("skipEntry"),
  });
  await world.runUntilSettled(client.close());
});
