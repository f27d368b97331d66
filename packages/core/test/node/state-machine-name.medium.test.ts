import {
  listForJoin,
  members,
  startCluster,
  type TestCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import {
  createClient,
  keyValueClient,
  type Replicated,
  type StateMachine,
} from "../../src/index.ts";
import { counter, counterClient } from "../support/counter.ts";
import { bytes, createIdentity, createRecordingLogger, createTestNode } from "../support/nodes.ts";
import { getOutcome } from "../support/promises.ts";

const mismatch = { code: "OCTOPII_STATE_MACHINE_MISMATCH", outcome: "failed" };

const createMachine = (name?: string): StateMachine => ({
  ...(name !== undefined && { name }),
  apply: (command) => command,
  query: (request) => request,
});

async function listTargets({ world, leader, follower }: TestCluster): Promise<Replicated[]> {
  const { transport, clock, scheduler, random } = world.process("client");
  const addresses = members.map(({ address }) => address);
  const client = createClient({ addresses }, { transport, clock, scheduler, random });
  const sessions = Promise.all([client.openSession(), follower().openSession()]);
  return [leader(), follower(), client, ...(await world.runUntilSettled(sessions))];
}

describe("a call that names a state machine", () => {
  it.each([
    ["bank", 'runs the state machine "bank"'],
    [undefined, "runs a state machine without a name"],
  ])("is rejected before the log by a state machine named %s", async (name, cause) => {
    const cluster = await startCluster(() => createMachine(name));
    const targets = await listTargets(cluster);
    const { lastIndex } = cluster.leader().status();
    for (const target of targets) {
      const calls = [
        keyValueClient(target).put("a", bytes("b")),
        keyValueClient(target).get("a", { consistency: "stale" }),
        keyValueClient(target).keys(),
        counterClient(target).add(1, { timeoutMs: 1_000 }),
        counterClient(target).value(),
      ];
      for (const error of await cluster.world.runUntilSettled(Promise.all(calls.map(getOutcome))))
        expect(error).toMatchObject({ ...mismatch, message: expect.stringContaining(cause) });
    }
    expect(cluster.leader().status().lastIndex).toBe(lastIndex);
  });

  it("is accepted by that state machine, as is a call without a name", async () => {
    const cluster = await startCluster(() => createMachine("bank"));
    for (const target of await listTargets(cluster)) {
      for (const options of [{ stateMachine: "bank" }, {}]) {
        const calls = [target.propose(bytes("a"), options), target.query(bytes("b"), options)];
        expect(await cluster.world.runUntilSettled(Promise.all(calls))).toEqual([
          bytes("a"),
          bytes("b"),
        ]);
      }
    }
  });
});

it.each<[object, string]>([
  [{ name: "" }, "stateMachine.name must be"],
  [{ name: 7 }, "stateMachine.name must be"],
  [{ digest: "abc" }, "stateMachine.digest must be a function, got string"],
  [{ restore: undefined }, "both snapshot() and restore()"],
])("rejects a state machine with %o", async (fields, message) => {
  await expect(startCluster(() => ({ ...counter(), ...fields }))).rejects.toThrow(message);
});

describe("a node with another state machine", () => {
  it.each([
    [
      "bank",
      "shop",
      'holds the data of the state machine "bank", but this node runs the state machine "shop"',
    ],
    ["bank", undefined, "but this node runs a state machine without a name"],
    [undefined, "octopii.kv", "holds the data of a state machine without a name"],
  ])("does not open a directory of %s as %s", async (before, after, message) => {
    const { world } = await startCluster(() => createMachine(before));
    const start = (name: string | undefined): Promise<void> => {
      world.process("n1").crash();
      const node = createTestNode(world.process("n1").restart(), 1, createMachine(name));
      return world.runUntilSettled(node.start());
    };
    await expect(start(after)).rejects.toMatchObject({
      ...mismatch,
      message: expect.stringContaining(message),
    });
    await start(before);
  });

  it("may add a name, which the directory then requires", async () => {
    const { world } = await startCluster(() => createMachine());
    const start = async (id: number, name?: string) => {
      world.process(`n${id}`).crash();
      const node = createTestNode(world.process(`n${id}`).restart(), id, createMachine(name));
      await world.runUntilSettled(node.start());
      return node;
    };
    await start(1, "bank");
    const node = await start(2, "bank");
    await world.runUntilSettled(node.propose(bytes("a"), { stateMachine: "bank" }));
    await expect(start(1)).rejects.toMatchObject(mismatch);
  });

  it("stops instead of joining, and can join after a correction", async () => {
    const { world, leader } = await startCluster(() => createMachine("bank"));
    const options = { members: listForJoin(4), join: "n1:7000" };
    const process = world.process("n4", createIdentity(4));
    const node = createTestNode(process, 4, counter(), [], options);
    const stops: unknown[] = [];
    node.events.on("node:stopped", ({ error }) => stops.push(error));
    await world.runUntilSettled(node.start());
    await world.runUntil(() => stops.length > 0);
    expect(stops).toMatchObject([mismatch]);
    expect(leader().membership()).toHaveLength(3);
    process.crash();
    const corrected = createTestNode(process.restart(), 4, createMachine("bank"), [], options);
    await world.runUntilSettled(corrected.start());
    await world.runUntil(() => corrected.membership().length === 4);
  });

  it("is refused by the members, and receives no entry", async () => {
    const { world, leader } = await startCluster(() => createMachine("bank"));
    const { warnings, logger } = createRecordingLogger();
    const options = { members: listForJoin(4), join: true };
    const process = world.process("n4", createIdentity(4));
    const node = createTestNode(process, 4, counter(), [], options, { logger });
    await world.runUntilSettled(node.start());
    await world.runUntilSettled(leader().addLearner(4, "n4:7000"));
    await world.runFor(3_000);
    expect(node.status()).toMatchObject({ lastIndex: 0, stateMachine: "counter" });
    expect(warnings).toContainEqual(expect.stringContaining("state machines with different names"));
  });
});
