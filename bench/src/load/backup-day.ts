import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { promisify } from "node:util";
import { listBackups } from "@octopii/backup";
import { createStoreNode, defineStore, startNode, table } from "@octopii/store";
import { MemoryDestination } from "@octopii/test-helpers/memory-destination";
import { createSimulation } from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import { cli } from "../cluster/octopii-cluster.ts";
import { createRow, type Row } from "../row.ts";
import { withDirectory } from "../store/cluster.ts";
import { time } from "./timing.ts";

/** With the default `maxLagMs`, a node uploads every 2.5 s. */
const objectsPerDay = 34_560;
const scale = 8;
const requestMs = 25;
const keysPerPage = 1_000;
const goalSeconds = 120;

const shop = defineStore({
  name: "shop",
  tables: { orders: table<string, number>() },
  commands: {
    put({ db, revision }, id: number) {
      db.orders.set(id % 1_000, `order ${id}`);
      return revision;
    },
  },
});

/** Uploads one log object for each write, in simulated time. Returns the last revision. */
async function writeBackup(destination: MemoryDestination): Promise<number> {
  // A simulation cannot wait for the WAL to compile its WebAssembly.
  await prepareWalrus();
  const world = createSimulation({ seed: 1 });
  const identity = { name: "n1", cluster: "bench", nodeId: 1 };
  const { clock, scheduler, random, transport, fileSystem } = world.process("n1", { identity });
  const options = {
    id: 1,
    cluster: "bench",
    directory: "/data",
    members: [{ id: 1, address: "n1:7000" }],
    // A short lag needs fewer simulated ticks for each object.
    backup: { destination, maxLagMs: 200 },
  };
  const node = createStoreNode(shop, options, { clock, scheduler, random, transport, fileSystem });
  await world.runUntilSettled(node.start());
  await world.runUntil(() => node.cluster.status().lastBackupAt !== null);
  let revision = 0;
  for (let id = 0; id < objectsPerDay / scale; id++) {
    revision = await world.runUntilSettled(node.commands.put(id));
    await world.runFor(400);
  }
  return revision;
}

/** Answers `GetObject` and `ListObjectsV2` for one bucket, each after a delay. */
function serveBucket({ objects }: MemoryDestination): Server {
  const keys = [...objects.keys()].sort();
  const answer = (request: IncomingMessage, response: ServerResponse) => {
    const { pathname, searchParams: query } = new URL(request.url ?? "", "http://bucket");
    if (!query.has("list-type")) {
      const bytes = objects.get(pathname.slice("/bucket/".length));
      if (bytes !== undefined) return response.setHeader("ETag", '"1"').end(bytes);
      return response.writeHead(404).end("<Error><Code>NoSuchKey</Code></Error>");
    }
    const after = query.get("continuation-token") ?? query.get("start-after") ?? "";
    const rest = keys.filter((key) => key > after && key.startsWith(query.get("prefix") ?? ""));
    const page = rest.slice(0, keysPerPage);
    const modified = "<LastModified>2030-01-31T12:00:00Z</LastModified>";
    const contents = page.map((key) => `<Contents><Key>${key}</Key>${modified}</Contents>`);
    const token = `<NextContinuationToken>${page.at(-1)}</NextContinuationToken>`;
    const next = rest.length > page.length ? token : "";
    return response.end(`<ListBucketResult>${contents.join("")}${next}</ListBucketResult>`);
  };
  const server = createServer((...exchange) => void setTimeout(answer, requestMs, ...exchange));
  return server.listen(0, "127.0.0.1");
}

/** Measures the commands that restore, and undo the last write of, a day of a small store. */
export async function measureDayOfWrites(): Promise<Row[]> {
  console.error(`backup: uploading ${objectsPerDay / scale} log objects`);
  const destination = new MemoryDestination();
  const revision = await writeBackup(destination);
  const history = (await listBackups({ destination }))[0]?.history;
  const factor = objectsPerDay / destination.find("/log/").length;
  const server = serveBucket(destination);
  await once(server, "listening");
  const bucket = `s3://bucket?endpoint=http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return withDirectory(async (directory) => {
    const account = { AWS_ACCESS_KEY_ID: "bench", AWS_SECRET_ACCESS_KEY: "bench" };
    const env = { ...process.env, ...account, OCTOPII_DIRECTORY: directory };
    const measure = async (name: string, line: string): Promise<Row> => {
      console.error(`backup: octopii ${line}`);
      const args = [cli, ...line.split(" "), bucket];
      const ms = await time(() => promisify(execFile)(process.execPath, args, { env }));
      const samples = [(factor * ms) / 1_000];
      return createRow({ name, unit: "s", better: "less", samples, goal: goalSeconds });
    };
    const restore = await measure("backup/day-restore", "restore");
    const node = await startNode(shop, { directory });
    const line = `data revert orders --from ${revision} --history ${history} --backup`;
    try {
      return [restore, await measure("backup/day-revert", line)];
    } finally {
      await node.close();
    }
  }).finally(() => server.close());
}
