import type { PeerIdentity } from "@octopii/interfaces";
import { createSimulation, type SimulatedProcess } from "@octopii/testing";
import {
  connect,
  createStoreNode,
  defineStore,
  type StoreNodeDependencies,
  type StoreNodeOptions,
  table,
} from "../../src/index.js";

const address = (id: number): string => `n${id}:7000`;
const members = [1, 2, 3].map((id) => ({ id, address: address(id) }));

export const asNode = (id: number): PeerIdentity => ({
  name: `n${id}`,
  cluster: "test",
  nodeId: id,
});
export const asClient = (role = "read-write", name = "ada"): PeerIdentity =>
  ({ name, cluster: "test", nodeId: null, role }) as PeerIdentity;

export const getSystem = ({ clock, scheduler, random, transport }: SimulatedProcess) => ({
  clock,
  scheduler,
  random,
  transport,
});

/** `hooks.onAdd` lets a test inject a fault after a command has run and before it commits. */
export function defineCounter(hooks: { onAdd?: () => void } = {}) {
  return defineStore({
    name: "counter",
    tables: { counts: table<number>(), blobs: table<Uint8Array, number>() },
    commands: {
      add({ db }, { by }: { by: number; note?: string }) {
        const count = (db.counts.get("n") ?? 0) + by;
        db.counts.set("n", count);
        hooks.onAdd?.();
        return count;
      },
      mark({ db, revision }) {
        db.counts.set("mark", revision);
        return revision;
      },
      take({ db, reject }, amount: number) {
        const available = db.counts.get("n") ?? 0;
        if (available < amount) return reject("TOO_FEW", { available, at: new Date(5) });
        db.counts.set("n", available - amount);
        return available - amount;
      },
      crash({ db }) {
        db.counts.set("n", -1);
        throw new RangeError("boom", { cause: Object.assign(new Error("disk"), { code: "EIO" }) });
      },
      unencodable({ db }) {
        db.counts.set("n", -1);
        return Symbol("result");
      },
      fill({ db }, input: { key: number; bytes: number; resultBytes: number }) {
        db.blobs.set(input.key, new Uint8Array(input.bytes));
        return new Uint8Array(input.resultBytes);
      },
    },
    queries: {
      count: ({ db }) => db.counts.get("n") ?? 0,
      zeros: (_context, bytes: number) => new Uint8Array(bytes),
    },
  });
}

export type Counter = ReturnType<typeof defineCounter>;

/** Starts three nodes of the counter, and waits until they execute commands. */
export async function startCounter(
  seed: number,
  getDependencies: (id: number) => StoreNodeDependencies = () => ({}),
  getOptions: (id: number) => Partial<StoreNodeOptions> = () => ({}),
) {
  const world = createSimulation({ seed, transport: { idleTimeoutMs: 1_000 } });
  const hooks: { onAdd?: () => void } = {};
  const processes = members.map(({ id }) => world.process(`n${id}`, { identity: asNode(id) }));
  const createNode = (process: SimulatedProcess, index: number) =>
    createStoreNode(
      defineCounter(hooks),
      {
        id: index + 1,
        cluster: "test",
        directory: "/data",
        members,
        tickMs: 20,
        ...getOptions(index + 1),
      },
      { ...getSystem(process), fileSystem: process.fileSystem, ...getDependencies(index + 1) },
    );
  const nodes = processes.map(createNode);
  await world.runUntilSettled(Promise.all(nodes.map((node) => node.start())));
  await world.runUntilSettled(Promise.all(nodes.map((node) => node.commands.add({ by: 0 }))));
  const find = (isLeader: boolean) => {
    const index = nodes.findIndex((node) => node.cluster.isLeader === isLeader);
    return {
      id: index + 1,
      node: nodes[index] as (typeof nodes)[number],
      process: processes[index] as SimulatedProcess,
    };
  };
  let hosts = 0;
  const createHost = (identity: PeerIdentity) => world.process(`host${++hosts}`, { identity });
  return {
    world,
    nodes,
    processes,
    hooks,
    createHost,
    /** Starts node `id` again in a new process, and waits until it has caught up. */
    async restart(id: number) {
      world.process(`n${id}`).kill();
      const process = world.process(`n${id}`).restart();
      const node = createNode(process, id - 1);
      processes[id - 1] = process;
      nodes[id - 1] = node;
      await world.runUntilSettled(node.start().then(() => node.queries.count()));
    },
    leader: find(true),
    follower: find(false),
    /** Resolves with the call's value or its error. */
    run: (call: Promise<unknown>) => world.runUntilSettled(call.catch((error: unknown) => error)),
    connect(ids = [1, 2, 3], identity = asClient(), extra: object = {}, skewMs = 0) {
      const process = createHost(identity);
      if (skewMs !== 0) process.stepWallClock(skewMs);
      const client = connect<Counter>(
        { addresses: ids.map(address), ...extra },
        getSystem(process),
      );
      return { ...client, process, host: `host${hosts}` };
    },
  };
}
