import type { PeerIdentity } from "@octopii/interfaces";
import { asClient, getAddress, getSystem } from "@octopii/test-helpers/simulated-cluster";
import {
  type StoreClusterSettings,
  startCluster,
} from "@octopii/test-helpers/simulated-store-cluster";
import { connect, defineStore, type StoreNode, table } from "../../src/index.ts";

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
export async function startCounter(settings?: StoreClusterSettings) {
  const hooks: { onAdd?: () => void } = {};
  const cluster = await startCluster(defineCounter(hooks), settings);
  const { world, nodes, getProcess } = cluster;
  await cluster.run(Promise.all(nodes.map((node) => node.commands.add({ by: 0 }))));
  const describe = (node: StoreNode<Counter>) => ({
    id: node.cluster.id,
    node,
    process: getProcess(node.cluster.id),
  });
  let hosts = 0;
  const createHost = (identity: PeerIdentity) => world.process(`host${++hosts}`, { identity });
  return {
    ...cluster,
    /** The processes in which the nodes first started. */
    processes: world.processes(),
    hooks,
    createHost,
    leader: describe(cluster.leader()),
    follower: describe(cluster.follower()),
    /** Resolves with the call's value or its error. */
    run: (call: Promise<unknown>) => world.runUntilSettled(call.catch((error: unknown) => error)),
    connect(ids = [1, 2, 3], identity = asClient(), extra: object = {}, skewMs = 0) {
      const process = createHost(identity);
      if (skewMs !== 0) process.stepWallClock(skewMs);
      const client = connect<Counter>(
        { addresses: ids.map(getAddress), ...extra },
        getSystem(process),
      );
      return { ...client, process, host: `host${hosts}` };
    },
  };
}
