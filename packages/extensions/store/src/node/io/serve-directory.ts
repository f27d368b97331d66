import { randomUUID } from "node:crypto";
import { chmod, readdir } from "node:fs/promises";
import { resolve } from "node:path";
import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import { createTransport } from "@octopii/core/client";
import type { EmbeddedNode } from "@octopii/core/internal";
import type { TlsCredentials, Transport, TransportDependencies } from "@octopii/interfaces";
import { rm, withShortPath } from "@octopii/system";
import { socketName, writeOwnerFile } from "../../remote/client/io/owner-file.ts";

interface DirectoryOptions {
  readonly directory: string;
  readonly isSingleNode: boolean;
  readonly run: RunCredentials;
}

/** Lets other processes attach to a running node, which holds the directory's lock. */
export async function serveDirectory(
  node: Pick<EmbeddedNode, "listenLocally">,
  { directory, isSingleNode, run }: DirectoryOptions,
  dependencies: TransportDependencies,
): Promise<void> {
  // A node removes its socket when it closes, which may be after the next node has started. With a
  // fixed name, it would remove that node's socket, so each start chooses a random one.
  const name = `owner.${randomUUID().slice(0, 8)}.sock`;
  const path = resolve(directory, name);
  const tcp = await createTransport({ transport: "tcp", credentials: run.node }, dependencies);
  const transport: Pick<Transport, "listen" | "close"> = {
    listen: (options) => tcp.listen(options),
    async close() {
      await tcp.close();
      await removeFile(path);
    },
  };
  const listen = async (address: string) => (await node.listenLocally(transport, address)).address;
  const listenOnSocket = async (): Promise<string> => {
    await withShortPath(path, listen);
    await chmod(path, 0o600);
    return name;
  };
  for (const stale of await readdir(directory))
    if (socketName.test(stale)) await removeFile(resolve(directory, stale));
  // Some file systems have no sockets, such as FAT and the shared folders of virtual machines.
  const address = await (process.platform === "win32"
    ? listen(`\\\\.\\pipe\\octopii-${randomUUID()}`)
    : listenOnSocket().catch(() => listen("127.0.0.1:0")));
  await writeOwnerFile(directory, { address, isSingleNode, credentials: run.client });
}

/** Never rejects, because a leftover socket does not affect the next run. */
const removeFile = (path: string): Promise<void> => rm(path).catch(() => undefined);

/** The credentials of one run of a node, and of the processes that attach to it. */
export interface RunCredentials {
  readonly node: TlsCredentials;
  readonly client: TlsCredentials;
}

/** The certificates must outlast the process. The next start replaces them. */
const validity = { cluster: "development", validityDays: 3_650 };

/** Issues credentials that no other run accepts. The authority's key is discarded. */
export async function issueRunCredentials(): Promise<RunCredentials> {
  const authority = await createAuthority(validity);
  const [node, client] = await Promise.all([
    issueNodeCertificate(authority, { ...validity, nodeId: 1, name: "node-1" }),
    issueClientCertificate(authority, { ...validity, name: "local", role: "admin" }),
  ]);
  const authorities = authority.certificate;
  return { node: { ...node, authorities }, client: { ...client, authorities } };
}
