import { readFile, stat, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { getErrorMessage, trackFileOperation } from "@octopii/common";
import { createTransport } from "@octopii/core/client";
import type {
  RotatingTransport,
  TlsCredentials,
  Transport,
  TransportDependencies,
} from "@octopii/interfaces";
import { rename, rm, withShortPath } from "@octopii/system";

/** How to attach to the node that last started on a data directory. It may have stopped since. */
export interface OwnerFile {
  /** The name of a socket in the directory, a named pipe, or a loopback port. */
  readonly address: string;
  /** False for a member of a cluster. */
  readonly isSingleNode: boolean;
  /**
   * Only this run of the node accepts them. They authenticate both sides, because a pipe or a port
   * does not have the directory's permissions.
   */
  readonly credentials: TlsCredentials;
}

const fileName = "owner.json";

/** Matches the name of the socket of a run. */
export const socketName: RegExp = /^owner\.\w+\.sock$/;

/**
 * Returns an ID that differs in a copy of the directory, but not between containers that mount one
 * volume. A copy includes `owner.json`, whose port or pipe and credentials would connect a client
 * of the copy to the original's node. `readOwnerFile` compares this ID to prevent that.
 */
async function getDirectoryId(directory: string): Promise<string> {
  const { dev, ino } = await stat(directory, { bigint: true });
  return `${dev}:${ino}`;
}

/** Replaces the file atomically. The caller must hold the directory's lock. */
export async function writeOwnerFile(directory: string, owner: OwnerFile): Promise<void> {
  const path = join(directory, fileName);
  const text = JSON.stringify({ ...owner, directoryId: await getDirectoryId(directory) });
  await trackFileOperation(async () => {
    // The file contains a private key, and `mode` applies only to a new file. So remove any
    // temporary file that a crash has left.
    await rm(`${path}.tmp`, { force: true });
    await writeFile(`${path}.tmp`, text, { flag: "wx", mode: 0o600 });
    await rename(`${path}.tmp`, path);
  });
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
 * dial reads `owner.json` again, because the credentials change when the node restarts.
 */
export function createOwnerTransport(
  options: { readonly directory: string },
  dependencies: TransportDependencies = {},
): Transport & AsyncDisposable {
  const directory = resolve(options.directory);
  let inner: Promise<RotatingTransport> | undefined;
  let isClosed = false;
  const dial: Transport["connect"] = async (_address, limits) => {
    const { address, credentials } = await readOwnerFile(directory);
    if (isClosed) throw new Error("the client is closed");
    const isFirst = inner === undefined;
    inner ??= createTransport({ transport: "tcp", credentials }, dependencies).catch(
      (error: unknown) => {
        // The next dial may read other credentials.
        inner = undefined;
        throw error;
      },
    );
    const transport = await inner;
    if (!isFirst) await transport.replaceCredentials(credentials);
    if (!socketName.test(address)) return transport.connect(address, limits);
    return withShortPath(join(directory, address), (path) => transport.connect(path, limits));
  };
  return {
    // Each run has its own certificates, so a stale `owner.json` can lead to a rejected identity.
    // The client would treat that as final, so every failure becomes a plain, retryable error.
    connect: (address, limits) =>
      dial(address, limits).catch((cause: unknown) => {
        const message = `No node is running on ${directory}, or this process cannot connect to it: ${getErrorMessage(cause)}`;
        throw new Error(message, { cause });
      }),
    listen: () => Promise.reject(new Error("The transport of a data directory cannot listen.")),
    async close() {
      isClosed = true;
      const transport = await inner?.catch(() => undefined);
      await transport?.close();
    },
    [Symbol.asyncDispose]() {
      return this.close();
    },
  };
}
