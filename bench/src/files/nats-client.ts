/** The client of NATS. Arguments: the options of `connect` as JSON, and the port of its probes. */
import { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { type ObjectStore, Objm, setSha256Backend } from "@nats-io/obj";
import { type ConnectionOptions, connect } from "@nats-io/transport-node";
import { serveProbes } from "../cluster/serve-probes.ts";
import { createFileProbes, type FileStore } from "./file-probes.ts";

const [json = "", port] = process.argv.slice(2);
setSha256Backend("native");
// The client waits for each chunk, so the default of 128 KiB would be slower.
const options = { max_chunk_size: 1_000_000 };

async function openStore(changes: ConnectionOptions = {}): Promise<FileStore> {
  const connection = await connect({ ...JSON.parse(json), ...changes, waitOnFirstConnect: true });
  let created: ObjectStore | null = null;
  // This fails until the servers have elected a leader.
  while (created === null)
    created = await new Objm(connection)
      .create("bench", { replicas: 3 })
      .catch(() => sleep(100, null));
  const bucket = created;
  return {
    put: (name, source) =>
      source instanceof Readable
        ? bucket.put({ name, options }, Readable.toWeb(source))
        : bucket.putBlob({ name, options }, source),
    open: async (name) => (await bucket.get(name))?.data ?? Readable.from([]),
    delete: (name) => bucket.delete(name),
    // A read leaves its consumer on the servers for minutes, where it would slow the later turns.
    async endReads() {
      const listNames = async (): Promise<string[]> =>
        (await connection.request("$JS.API.CONSUMER.NAMES.OBJ_bench")).json<{
          consumers?: string[];
        }>().consumers ?? [];
      const remove = (name: string) =>
        connection.request(`$JS.API.CONSUMER.DELETE.OBJ_bench.${name}`, "", { timeout: 30_000 });
      for (let names = await listNames(); names.length > 0; names = await listNames())
        await Promise.all(names.map(remove));
    },
  };
}

serveProbes(Number(port), {
  isLeader: () => false,
  // The servers advertise their own addresses, with which a reconnect would bypass the relay.
  ...createFileProbes(await openStore(), (servers) =>
    openStore({ servers, ignoreClusterUpdates: true }),
  ),
});
