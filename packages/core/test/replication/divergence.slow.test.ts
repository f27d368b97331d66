import {
  listForJoin,
  members,
  startCluster,
  type TestCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import {
  type Alarm,
  defineStateMachine,
  type Node,
  type NodeOptions,
  Rejection,
  recoverCluster,
  type StateMachine,
} from "../../src/index.ts";
import { type Counter, counter } from "../support/counter.ts";
import { bytes, createIdentity, createTestNode, text } from "../support/nodes.ts";
import { getOutcome } from "../support/promises.ts";

const detectionMs = 3_000;
const compacting = { trailingEntries: 0 };

/** A counter that passes each command through `translate` first. */
function createCounter(translate: (command: string) => string): Counter {
  const inner = counter();
  return {
    ...inner,
    apply: (command, context) => inner.apply(bytes(translate(text(command) ?? "")), context),
  };
}

const createOldVersion = (): Counter => counter();
const createNewVersion = (): Counter =>
  createCounter((command) => (command === "new" ? "4" : command));

/** A counter whose results are empty. It adds `bias` for the command "0". */
function createSilentCounter(bias: number): StateMachine {
  const inner = createCounter((command) => (command === "0" ? String(bias) : command));
  return { ...inner, apply: (command, context) => inner.apply(command, context).subarray(0, 0) };
}

function start(
  create: (id: number) => StateMachine,
  options: Partial<NodeOptions> = {},
): Promise<TestCluster> {
  let id = 0;
  return startCluster(() => create(++id), { seed: 5, options });
}

/** @returns The index of the last command. */
async function write({ world, leader }: TestCluster, ...commands: string[]): Promise<number> {
  for (const command of commands)
    await world.runUntilSettled(getOutcome(leader().propose(bytes(command))));
  return leader().status().lastIndex;
}

const restart = ({ startNode }: TestCluster, id: number, machine: StateMachine): Promise<Node> =>
  startNode(id, { application: () => machine, options: compacting });

async function join(cluster: TestCluster, seed: Node, machine: StateMachine): Promise<Node> {
  const { world, events } = cluster;
  const options = { members: listForJoin(4), join: seed.status().address };
  const process = world.process("n4", createIdentity(4));
  const node = createTestNode(process, 4, machine, events[0], options);
  await world.runUntilSettled(node.start());
  await world.runUntil(() => node.status().appliedIndex >= seed.status().lastIndex);
  return node;
}

async function waitForAlarms({ world, nodes }: TestCluster): Promise<Alarm[]> {
  await world.runFor(detectionMs);
  return nodes.flatMap((node) => node.status().alarms);
}

/** Returns `isActive` of every alarm event but `halted`, including those of earlier processes. */
const listAlarmEvents = ({ events }: TestCluster): boolean[] =>
  events
    .flat()
    .flatMap((event) =>
      event.type === "alarm" && event.alarm.type !== "halted" ? event.isActive : [],
    );

describe("replicas that diverge", () => {
  it("reports Math.random() in apply() on every node, and blames none", async () => {
    const cluster = await start(() =>
      createCounter((command) =>
        command === "random" ? String(Math.floor(Math.random() * 1e12)) : command,
      ),
    );
    const emitted: Alarm[] = [];
    cluster.nodes[0]?.events.on("alarm", (alarm) => emitted.push(alarm));
    const index = await write(cluster, "1", "2", "random");
    const common = { type: "stateDiverged", fromIndex: index, toIndex: index, minorityNodes: [] };
    const alarms = await waitForAlarms(cluster);
    expect(alarms).toMatchObject([
      { ...common, differingNodes: [2, 3] },
      { ...common, differingNodes: [1, 3] },
      { ...common, differingNodes: [1, 2] },
    ]);
    expect(emitted.at(-1)).toEqual(alarms[0]);
    expect(alarms[0]?.message).toContain(
      `The results of apply() on node 1 differ from nodes 2, 3, starting at entry ${index}. No majority`,
    );
  });

  it("reports a command that the old version rejects, until the deploy completes", async () => {
    const cluster = await start((id) => (id === 2 ? createNewVersion() : createOldVersion()));
    const index = await write(cluster, "1", "new");
    await write(cluster, "5");
    const alarm = { fromIndex: index, toIndex: index, minorityNodes: [2] };
    expect(await waitForAlarms(cluster)).toMatchObject([alarm, alarm, alarm]);
    for (const id of [1, 3]) await restart(cluster, id, createNewVersion());
    expect(await waitForAlarms(cluster)).toEqual([]);
  });

  it("moves the leadership away from the minority, which then declines it", async () => {
    let faultyId = 0;
    const cluster = await start((id) => createCounter((one) => (id === faultyId ? "9" : one)));
    const { world, leader } = cluster;
    const faulty = leader();
    faultyId = faulty.id;
    await write(cluster, "1");
    await waitForAlarms(cluster);
    expect(leader().id).not.toBe(faultyId);
    await world.runUntilSettled(leader().transferLeadership(faultyId));
    await world.runFor(detectionMs);
    expect(leader().id).not.toBe(faultyId);
    // The closing leader has no other willing successor.
    for (const node of cluster.nodes) node.setElectionEnabled(node === faulty);
    const { term } = faulty.status();
    await world.runUntilSettled(leader().close());
    expect(faulty.status().term).toBe(term);
  });

  it("runs no typed command on an outvoted leader that has yet to hand over", async () => {
    const define = (id: number) =>
      defineStateMachine({ name: "ids", state: {}, commands: { getId: () => id }, queries: {} });
    const cluster = await start((id) => ({
      ...define(id).create(),
      digest: () => String(id === 3),
    }));
    const { world, leader } = cluster;
    const getId = () => world.runUntilSettled(define(0).client(leader()).getId());
    await getId();
    await waitForAlarms(cluster);
    await world.runUntilSettled(leader().transferLeadership(3));
    expect(leader().id).toBe(3);
    expect(await getId()).not.toBe(3);
  });

  it("reports rejections with different messages", async () => {
    const cluster = await start((id) =>
      createCounter(() => {
        throw new Rejection(`rejected by ${id}`);
      }),
    );
    await write(cluster, "1");
    expect(await waitForAlarms(cluster)).toHaveLength(3);
  });

  it("keeps the alarm across snapshots and restarts, until the node is removed", async () => {
    const cluster = await start((id) => (id === 2 ? createOldVersion() : createNewVersion()));
    const { world, nodes } = cluster;
    const index = await write(cluster, "1", "new");
    await waitForAlarms(cluster);
    for (const node of nodes) await world.runUntilSettled(node.snapshot());
    for (const id of [1, 2, 3]) await restart(cluster, id, createNewVersion());
    const alarm = { fromIndex: index, toIndex: index, minorityNodes: [2] };
    await world.runFor(detectionMs);
    expect(await waitForAlarms(cluster)).toMatchObject([alarm, alarm, alarm]);
    cluster.crash(2);
    expect(await waitForAlarms(cluster)).toHaveLength(2);
    expect(listAlarmEvents(cluster)).not.toContain(false);
    await world.runUntilSettled(cluster.leader().remove(2));
    expect(await waitForAlarms(cluster)).toEqual([]);
  });

  it("clears the alarm when the diverged node restarts with an empty directory", async () => {
    const cluster = await start(createNewVersion, compacting);
    const { world, nodes, leader } = cluster;
    const { id } = cluster.follower();
    await restart(cluster, id, createOldVersion());
    await write(cluster, "1", "new");
    expect(await waitForAlarms(cluster)).toHaveLength(3);
    for (const node of nodes) await world.runUntilSettled(node.snapshot());
    world.process(`n${id}`).crash();
    world.process(`n${id}`).disk.restore(new Map());
    await restart(cluster, id, createNewVersion());
    await world.runUntil(
      () => nodes[id - 1]?.status().appliedIndex === leader().status().lastIndex,
    );
    expect(await waitForAlarms(cluster)).toEqual([]);
    expect(text(await world.runUntilSettled((nodes[id - 1] as Node).query(bytes(""))))).toBe("5");
  });

  it("locates an old difference in a learner that replays the log", async () => {
    const cluster = await start(createNewVersion);
    const { world, leader } = cluster;
    const writeMany = () =>
      world.runUntilSettled(
        Promise.all(Array.from({ length: 500 }, () => leader().propose(bytes("1")))),
      );
    await writeMany();
    const index = await write(cluster, "new");
    await writeMany();
    const learner = await join(cluster, leader(), createOldVersion());
    await world.runFor(detectionMs);
    expect(learner.status().alarms).toMatchObject([
      {
        fromIndex: expect.toSatisfy((from) => from <= index && from > index - 64),
        toIndex: expect.toSatisfy((to) => to >= index && to < index + 64),
        minorityNodes: [4],
      },
    ]);
  });
});

describe("digest()", () => {
  it("reveals different states with equal results in an idle cluster", async () => {
    const cluster = await start((id) => createSilentCounter(id === 3 ? 1 : 0));
    await write(cluster, "1");
    expect(await waitForAlarms(cluster)).toEqual([]);
    const index = await write(cluster, "0");
    const message = expect.stringContaining("The values of digest()");
    const alarm = { fromIndex: index, toIndex: index, minorityNodes: [3], message };
    expect(await waitForAlarms(cluster)).toMatchObject([alarm, alarm, alarm]);
    await restart(cluster, 3, createSilentCounter(1));
    expect(await waitForAlarms(cluster)).toHaveLength(3);
  });

  it("reveals them under constant load, with few calls", async () => {
    let calls = 0;
    const cluster = await start((id) => {
      const inner = createSilentCounter(id);
      const digest = (): Uint8Array => {
        if (id === 1) calls++;
        return inner.query(bytes("")) as Uint8Array;
      };
      return { ...inner, digest };
    });
    const { world, nodes, leader } = cluster;
    const index = await write(cluster, "0");
    const deadline = world.now() + detectionMs;
    const load = async (): Promise<void> => {
      while (world.now() < deadline) await leader().propose(bytes("1"));
    };
    // Only samples that were taken under load are recent enough to be compared.
    await world.runUntilSettled(Promise.all([load(), load(), load()]));
    expect(nodes.flatMap((node) => node.status().alarms)).toHaveLength(3);
    expect(leader().status().lastIndex - index).toBeGreaterThan(300);
    expect(calls).toBeLessThan(30);
  });

  it("reveals a restore() that loses state", async () => {
    const cluster = await start(counter);
    await write(cluster, "7");
    await cluster.world.runFor(100);
    await cluster.world.runUntilSettled((cluster.nodes[0] as Node).snapshot());
    const restore = async (chunks: AsyncIterable<Uint8Array>): Promise<void> => {
      for await (const _chunk of chunks);
    };
    await restart(cluster, 1, { ...counter(), restore });
    expect(await waitForAlarms(cluster)).toHaveLength(3);
  });

  it.each<[string, () => unknown, string]>([
    ["throws", () => JSON.parse("{"), "JSON"],
    ["returns a number", () => 1, "got number"],
    ["returns a rejected promise", () => Promise.reject(new Error("late")), "got a Promise"],
  ])("raises an alarm and keeps applying while it %s", async (_what, fail, cause) => {
    const cluster = await start(() => {
      const inner = counter();
      return { ...inner, digest: () => (inner.value === 1 ? (fail() as string) : "") };
    });
    await write(cluster, "1");
    const alarm = { type: "digestFailed", message: expect.stringContaining(cause) };
    expect(await waitForAlarms(cluster)).toEqual([alarm, alarm, alarm]);
    await write(cluster, "1");
    expect(await waitForAlarms(cluster)).toEqual([]);
  });
});

describe("replicas that agree", () => {
  async function expectNoAlarmEvents(cluster: TestCluster): Promise<void> {
    await cluster.world.runFor(detectionMs);
    expect(listAlarmEvents(cluster)).toEqual([]);
  }

  it("raises no alarm across sessions, snapshots, restarts and a new learner", async () => {
    const cluster = await start(counter, compacting);
    const { world, leader } = cluster;
    const session = await world.runUntilSettled(leader().openSession());
    const { id } = cluster.follower();
    await write(cluster, "1", "invalid");
    // Without a quorum the first attempt times out, so the command enters the log twice.
    const other = 6 - id - leader().id;
    for (const down of [id, other]) world.process(`n${down}`).crash();
    const again = await world.runUntilSettled(
      getOutcome(session.propose(bytes("2"), { timeoutMs: 50 })),
    );
    await restart(cluster, other, counter());
    expect(text(await world.runUntilSettled(session.propose(bytes("2"), { again })))).toBe("3");
    await world.runUntilSettled(leader().snapshot());
    const { digest: _, ...withoutDigest } = counter();
    await restart(cluster, id, withoutDigest);
    await join(cluster, leader(), counter());
    await write(cluster, "3");
    await restart(cluster, leader().id, counter());
    await expectNoAlarmEvents(cluster);
    expect(cluster.events[id - 1]?.some(({ type }) => type === "restored")).toBe(true);
  });

  it("reports no divergence for a skipped entry that one replica had applied", async () => {
    const createFragile = (canApply: boolean): StateMachine => {
      const inner = counter();
      const apply: StateMachine["apply"] = (command, context) => {
        const result = inner.apply(command, context);
        if (text(command) === "13" && !canApply) throw new Error("unlucky");
        return result;
      };
      return { ...inner, apply };
    };
    const cluster = await start(() => createFragile(false));
    const { world, leader } = cluster;
    const { id } = cluster.follower();
    await restart(cluster, id, createFragile(true));
    const index = await write(cluster, "1", "13");
    await world.runFor(detectionMs);
    // The replica has become the leader, because only it could apply the entry.
    cluster.crash(id);
    await cluster.elect();
    await world.runUntilSettled(leader().skipEntry(index));
    await write(cluster, "2");
    // The replica reports its hashes for several rounds before it reaches the skip entry.
    let calls = 0;
    const wait = new Promise<void>((resolve) => world.scheduler().setTimer(5_000, resolve));
    const fragile = createFragile(true);
    const commit = () => (fragile.digest?.() === "14" && ++calls === 1 ? wait : null);
    await restart(cluster, id, {
      ...fragile,
      batch: {
        begin: () => undefined,
        commit,
        rollback: () => undefined,
        savepoint: () => undefined,
        rollbackToSavepoint: () => undefined,
        releaseSavepoint: () => undefined,
      },
    });
    await world.runUntilSettled(wait);
    expect(calls).toBeGreaterThan(0);
    await world.runFor(detectionMs);
    // The delayed commit is a real stall, so that alarm comes and goes. There must be no other.
    expect(listAlarmEvents(cluster)).toEqual([true, false]);
    expect(cluster.events[id - 1]?.findLast(({ type }) => type === "alarm")).toMatchObject({
      alarm: { type: "stalled" },
    });
    expect(
      text(await world.runUntilSettled((cluster.nodes[id - 1] as Node).query(bytes("")))),
    ).toBe("3");
  });

  it("raises no alarm after recoverCluster()", async () => {
    const cluster = await start(counter);
    const { world, nodes } = cluster;
    await write(cluster, "1", "2");
    await world.runFor(100);
    await world.runUntilSettled((nodes[0] as Node).snapshot());
    await write(cluster, "3");
    for (const { id } of nodes) world.process(`n${id}`).crash();
    const options = { id: 1, cluster: "test", directory: "/data", members };
    const { fileSystem, clock, scheduler, random } = world.process("n1").restart();
    await world.runUntilSettled(recoverCluster(options, { fileSystem, clock, scheduler, random }));
    await restart(cluster, 1, counter());
    await join(cluster, nodes[0] as Node, counter());
    await expectNoAlarmEvents(cluster);
  });
});
