import { readFile, rename, rm, stat, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { getErrorMessage } from "@octopii/common";
import type { TransportName } from "@octopii/core";
import { createTransport } from "@octopii/core/client";
import type {
  DuplexTransport,
  RotatingTransport,
  TlsCredentials,
  Transport,
  TransportDependencies,
} from "@octopii/interfaces";
import { type CertificateOptions, loadCredentials } from "./load-credentials.js";

/** How to reach the node that last started on a data directory. It may have stopped since. */
export interface OwnerFile {
  readonly address: string;
  readonly nodeId: number;
  /** Set if the node does not accept TCP. */
  readonly transport?: "quic";
  /**
   * An administrator's credentials. Only this run of a single node accepts them, so they are of no
   * use with another node that has its address later. A member of a cluster writes none.
   */
  readonly credentials?: TlsCredentials;
}

/** Options of {@link createOwnerTransport}. The certificates apply to a member of a cluster. */
export interface OwnerTransportOptions extends CertificateOptions {
  readonly directory: string;
  readonly credentials?: TlsCredentials;
  readonly transport?: TransportName | DuplexTransport;
}

const fileName = "owner.json";

/** Differs in a copy. Unlike the path, it is the same in each container that mounts a volume. */
async function getDirectoryId(directory: string): Promise<string> {
  const { dev, ino } = await stat(directory, { bigint: true });
  return `${dev}:${ino}`;
}

/** Replaces the file atomically. The caller must hold the directory's lock. */
export async function writeOwnerFile(directory: string, owner: OwnerFile): Promise<void> {
  const path = join(directory, fileName);
  const text = JSON.stringify({ ...owner, directoryId: await getDirectoryId(directory) });
  // A file that a crash has left would keep its mode.
  await rm(`${path}.tmp`, { force: true });
  await writeFile(`${path}.tmp`, text, { flag: "wx", mode: 0o600 });
  await rename(`${path}.tmp`, path);
}

/**
 * Reads the file that `startNode` writes to its data directory.
 * @throws if the file is unreadable, or was copied from another directory.
 */
export async function readOwnerFile(directory: string): Promise<OwnerFile> {
  const path = join(directory, fileName);
  const { directoryId, ...owner } = JSON.parse(await readFile(path, "utf8"));
  if (directoryId !== (await getDirectoryId(directory)))
    throw new Error(`${path} was copied from another directory`);
  return owner;
}

/**
 * Creates a transport that dials the node of a data directory, whichever address it is given. Each
 * dial reads the address and the credentials again, because they change when the node restarts.
 */
export function createOwnerTransport(
  options: OwnerTransportOptions,
  dependencies: TransportDependencies = {},
): Transport {
  const directory = resolve(options.directory);
  let inner: RotatingTransport | undefined;
  let isClosed = false;
  const dial: Transport["connect"] = async (_address, limits) => {
    const owner = await readOwnerFile(directory);
    const credentials =
      owner.credentials ?? options.credentials ?? (await loadCredentials(options, owner.nodeId));
    if (credentials === undefined)
      throw new Error("it is a member of a cluster, so the client needs the option certificates");
    if (isClosed) throw new Error("the client is closed");
    const { transport = owner.transport ?? "auto" } = options;
    if (inner !== undefined) await inner.replaceCredentials(credentials);
    else inner = createTransport({ transport, credentials }, dependencies);
    return inner.connect(owner.address, limits);
  };
  return {
    // A rejected identity means that another node has the old address. This error is retried.
    connect: (address, limits) =>
      dial(address, limits).catch((cause: unknown) => {
        const message = `No node is running on ${directory}, or this process cannot connect to it: ${getErrorMessage(cause)}`;
        throw new Error(message, { cause });
      }),
    listen: () => Promise.reject(new Error("The transport of a data directory cannot listen.")),
    async close() {
      isClosed = true;
      await inner?.close();
    },
  };
}
