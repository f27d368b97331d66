import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import { connect, type StartOptions, type Store, startNode } from "@octopii/store";
import { loadStore } from "../load/load-store.ts";

export type System = "embedded" | "worker" | "etcd";

/** `home` has the certificate. */
interface EtcdOptions {
  readonly home: string;
  readonly address: string;
}

export type Database = Record<"write" | "read", (key: number) => Promise<unknown>>;

const document = crypto.getRandomValues(Buffer.alloc(4_096));

export async function openDatabase(
  system: System,
  options: StartOptions | EtcdOptions,
): Promise<Database> {
  if ("home" in options) return connectEtcd(options);
  const store = await (system === "worker" ? startThread(options) : startNode(loadStore, options));
  return {
    write: (key) => store.commands.save({ key, document }),
    read: (key) => store.queries.get(key),
  };
}

async function startThread(workerData: StartOptions): Promise<Store<typeof loadStore>> {
  const file = new URL("node-thread.ts", import.meta.url);
  await once(new Worker(file, { execArgv: [], workerData }), "message");
  return connect<typeof loadStore>({ directory: workerData.directory as string });
}

async function connectEtcd({ home, address }: EtcdOptions): Promise<Database> {
  const { Etcd3 } = await import("etcd3");
  const certChain = readFileSync(join(home, "tls.crt"));
  const privateKey = readFileSync(join(home, "tls.key"));
  const client = new Etcd3({
    hosts: `https://${address}`,
    credentials: { rootCertificate: certChain, certChain, privateKey },
    // TLS forbids an IP address as the server's name.
    grpcOptions: { "grpc.ssl_target_name_override": "localhost" },
  });
  return {
    write: (key) => client.put(String(key)).value(document).exec(),
    read: (key) => client.get(String(key)).buffer(),
  };
}
