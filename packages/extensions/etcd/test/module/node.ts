import { defineStore, type StoreNodeOptions, table } from "@octopii/store";
import { defaultTiming } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { etcd, type KeyValue } from "../../src/index.js";
import { Backend } from "../../src/module/backend.js";
import type { Bytes, EtcdOptions, RangeRequest, RequestOp } from "../../src/module/types.js";

export const toText = (bytes: Bytes): string => Buffer.from(bytes).toString("latin1");
export const everything = { key: "\0", rangeEnd: "\0" };

function define(options: EtcdOptions) {
  const keys = etcd(options);
  return defineStore({
    name: "services",
    include: [keys],
    tables: { owners: table<string>() },
    commands: {
      register(context, name: string) {
        context.db.owners.set(name, "ada");
        const { revision } = keys.put(context, { key: name, value: "up" });
        return name === "forbidden" ? context.reject("FORBIDDEN") : revision;
      },
      ignoreFailure(context) {
        try {
          keys.txn(context, {
            success: [{ requestPut: { key: "half" } }, { requestPut: { key: "b", lease: 9n } }],
          });
        } catch {
          context.db.owners.set("half", "ada");
        }
      },
    },
    queries: {
      find: (context, name: string) => [
        context.db.owners.get(name),
        keys.get(context, name)?.version,
      ],
    },
  });
}

/** Starts a cluster of one node in simulated time. */
export async function startNode(
  options: EtcdOptions = {},
  nodeOptions: Partial<StoreNodeOptions> = {},
) {
  const cluster = await startCluster(define(options), {
    size: 1,
    options: { ...defaultTiming, ...nodeOptions },
  });
  const { world, run } = cluster;
  function openBackend() {
    const node = cluster.node(1);
    const backend = new Backend(node);
    async function read(request: RangeRequest) {
      let kvs: KeyValue[] = [];
      for await (const chunk of backend.range(request)) {
        kvs = kvs.concat(chunk.kvs);
        if (chunk.end) return { ...chunk.end, kvs };
      }
      throw new Error("The range has no end.");
    }
    const write = (...success: RequestOp[]) => run(backend.txn({ success }));
    return { node, backend, write, range: (request: RangeRequest) => run(read(request)) };
  }
  async function restart(downMs: number, restoreInto?: string) {
    cluster.crash(1);
    await world.runFor(downMs);
    await (restoreInto ? cluster.restore("/a.backup", restoreInto) : cluster.start());
    await cluster.elect();
    return openBackend();
  }
  return { world, run, restart, ...openBackend() };
}
