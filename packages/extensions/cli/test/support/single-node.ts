import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  createAuthority,
  type IssuedCertificate,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { connectStore } from "../../src/config/client-config.ts";
import { start } from "./program.ts";

/** The files of a single-node cluster, for testing configuration errors. */
export interface SingleNode {
  readonly directory: string;
  readonly port: number;
  readonly data: string;
  readonly authority: IssuedCertificate;
  readonly client: IssuedCertificate;
  /** A valid configuration. */
  readonly config: Readonly<Record<string, unknown>>;
  /** Writes the configuration with `changes` applied and returns its path. */
  configure(name: string, changes: Readonly<Record<string, unknown>>): string;
}

export async function createSingleNode(directory: string): Promise<SingleNode> {
  const port = await reservePort();
  const authority = await createAuthority({ cluster: "lone" });
  const own = await issueNodeCertificate(authority, { cluster: "lone", nodeId: 1, name: "node-1" });
  const client = await issueClientCertificate(authority, {
    cluster: "lone",
    name: "test",
    role: "admin",
  });
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, "authority.pem"), authority.certificate);
  writeFileSync(join(directory, "node.pem"), own.certificate);
  writeFileSync(join(directory, "node.key"), own.privateKey);
  const config = {
    cluster: "lone",
    id: 1,
    directory: "data",
    members: [{ id: 1, address: `127.0.0.1:${port}` }],
    certificate: "node.pem",
    privateKey: "node.key",
    authorities: "authority.pem",
    // A short tick for a fast election, and small segments so that a few writes create several.
    // A short backoff shortens the wait for other members before the cluster is created.
    tickMs: 10,
    tuning: { logSegmentBytes: 8 * 1024, reconnectMaxMs: 10 },
  };
  const configure = (name: string, changes: Readonly<Record<string, unknown>>): string => {
    const path = join(directory, `${name}.json`);
    writeFileSync(path, JSON.stringify({ ...config, ...changes }));
    return path;
  };
  return { directory, port, data: join(directory, "data"), authority, client, config, configure };
}

/** Starts the node, writes `values` values of 2 KiB each, and closes it cleanly. */
export async function fill(node: SingleNode, values: number): Promise<void> {
  const run = start(["node", "--config", node.configure("good", {})]);
  await run.seen(/Node started/);
  const credentials = { ...node.client, authorities: node.authority.certificate };
  const client = await connectStore({
    cluster: "lone",
    addresses: [`127.0.0.1:${node.port}`],
    credentials,
  });
  try {
    for (let i = 0; i < values; i++)
      await client.commands.kvPut({ key: `key-${i}`, value: new Uint8Array(2 * 1024).fill(i) });
  } finally {
    await client.close();
  }
  run.child.kill("SIGTERM");
  const { code, stderr } = await run.ended;
  if (code !== 0) throw new Error(`The node exited with ${code}: ${stderr}`);
}
