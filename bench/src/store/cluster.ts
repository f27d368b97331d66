import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import {
  createAuthority,
  type IssuedCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import type { NodeOptions } from "@octopii/core";

/** Calls `run` with a new directory on the benchmarked disk, and removes it afterwards. */
export async function withDirectory<Result>(
  run: (directory: string) => Promise<Result>,
): Promise<Result> {
  const parent = process.env.OCTOPII_BENCH_DIRECTORY ?? join(import.meta.dirname, "../../.cache");
  mkdirSync(parent, { recursive: true });
  const directory = mkdtempSync(join(parent, "store-"));
  try {
    return await run(directory);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Returns the options of each member of a new cluster on loopback, with mutual TLS. */
export async function planCluster(
  directory: string,
  size: number,
  issuer?: IssuedCertificate,
): Promise<NodeOptions[]> {
  const cluster = "bench";
  const authority = issuer ?? (await createAuthority({ cluster }));
  const ports = await findFreePorts(size);
  const members = ports.map((port, i) => ({ id: i + 1, address: `127.0.0.1:${port}` }));
  return Promise.all(
    members.map(async ({ id }) => ({
      cluster,
      id,
      members,
      directory: join(directory, `node-${id}`),
      credentials: {
        ...(await issueNodeCertificate(authority, { cluster, nodeId: id, name: `node-${id}` })),
        authorities: authority.certificate,
      },
    })),
  );
}

async function findFreePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer());
  for (const server of servers)
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  for (const server of servers) await new Promise((resolve) => server.close(resolve));
  return ports;
}

/** Reads a size from an environment variable. */
export function readSize(name: string, fallback: number): number {
  const size = Number(process.env[name] ?? fallback);
  if (Number.isSafeInteger(size) && size > 0) return size;
  throw new RangeError(`${name} must be a positive integer, but it is "${process.env[name]}".`);
}
