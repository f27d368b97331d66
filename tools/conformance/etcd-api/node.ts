/** One node that serves the etcd API. The argument is its {@link NodeConfig} as JSON. */
import { createServer } from "node:http";
import type * as Core from "../../../packages/core/src/index.js";
import type * as Lmdb from "../../../packages/extensions/store-lmdb/src/index.js";
import { etcd } from "./fixture/module/etcd.js";
import { serveEtcd } from "./fixture/server/serve-etcd.js";
import { defineStore, type StartOptions, startNode } from "./fixture/store.js";
import { loadPackage } from "./load-package.js";
import { recordWrites } from "./record-writes.js";

export interface NodeConfig {
  readonly options: StartOptions;
  readonly usesLmdb: boolean;
  readonly port: number;
  /**
   * An HTTP port. `/writes` returns the committed writes, and `/partition?1,2` cuts the links to
   * exactly those members.
   */
  readonly controlPort?: number | undefined;
}

const { createNetworkFaults } = await loadPackage<typeof Core>("core");

const config: NodeConfig = JSON.parse(process.argv[2] ?? "");
const { options, usesLmdb, controlPort } = config;
const lmdb = usesLmdb && (await loadPackage<typeof Lmdb>("store-lmdb"));
const faults = createNetworkFaults();
const node = await startNode(
  defineStore({ name: "etcd", include: [controlPort ? recordWrites(etcd) : etcd] }),
  { ...options, ...(lmdb && { engine: lmdb.lmdbEngine() }) },
  controlPort ? { faults } : {},
);

async function control(url = ""): Promise<string> {
  if (url === "/writes") return (node.queries as { writes(): Promise<string> }).writes();
  faults.clear();
  faults.partition(url.match(/\d+/g)?.map(Number) ?? []);
  return "";
}

if (controlPort)
  createServer(({ url }, response) => {
    void control(url).then((body) => response.end(body));
  }).listen(controlPort, "127.0.0.1");
const server = await serveEtcd(node, config.port);

async function stop(): Promise<void> {
  server.close();
  await node.close();
  process.exit(0);
}

process.once("SIGTERM", () => void stop());
