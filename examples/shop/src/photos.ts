/**
 * Photos are too large for the replicated log. The state has only their checksums, and each node
 * fetches the files from the others over the shipping lane.
 */
import { createHash, randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, open, readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type Node, type NodeDependencies, readEnvironment } from "@octopii/core";
import { defineService, unary } from "@octopii/rpc";
import { z } from "zod";
import { shop } from "./shop.js";

const dataDirectory = readEnvironment().directory;
if (!dataDirectory) throw new Error("OCTOPII_DIRECTORY is not set. Run the shop with pnpm start.");
// The folder `files` in a node's data directory belongs to the application.
const directory = join(dataDirectory, "files");
await mkdir(directory, { recursive: true, mode: 0o700 });
const getPath = (checksum: string) => join(directory, z.hash("sha256").parse(checksum));

/** Sends a photo to another node. The rate is limited only so that you can watch the transfer. */
export const onRequest: NonNullable<NodeDependencies["onRequest"]> = (request) =>
  request.sendFile(getPath(request.name), { maxBytesPerSecond: 2_000_000 });

/** The calls between the nodes. */
const service = defineService("photos", {
  store: unary<string, void>(),
  getProgress: unary<void, number[]>(),
});

export function createPhotos(node: Node) {
  const listMembers = () => node.membership().map(({ id }) => id);
  const transfers = new Map<string, Promise<unknown>>();
  const progress = new Map<string, number>();
  let committed: string[] = [];

  /** Resolves once this node has the photo. Concurrent calls share one transfer. */
  async function download(checksum: string) {
    const path = getPath(checksum);
    if (transfers.has(checksum) || existsSync(path)) return transfers.get(checksum);
    // The lane verifies the checksum, and the file appears only when it is complete.
    const transfer = node.shippingLane.fetchFile(listMembers(), checksum, path, {
      checksum,
      onProgress: ({ transferredBytes, totalBytes }) =>
        progress.set(checksum, transferredBytes / (totalBytes ?? Infinity)),
    });
    transfers.set(checksum, transfer);
    return transfer.finally(() => {
      transfers.delete(checksum);
      progress.delete(checksum);
    });
  }

  node.serve(service, {
    async store(checksum) {
      await download(checksum);
    },
    getProgress: () =>
      [...new Set([...committed, ...progress.keys()])].map((checksum) =>
        existsSync(getPath(checksum)) ? 1 : (progress.get(checksum) ?? 0),
      ),
  });

  return {
    /** Resolves with the photo's checksum once this node and one other have it on disk. */
    async save(bytes: Uint8Array) {
      const checksum = createHash("sha256").update(bytes).digest("hex");
      await writeDurably(getPath(checksum), bytes);
      const others = listMembers().filter((id) => id !== node.id);
      await Promise.any(
        others.map((id) => node.service(service, id).store(checksum, { timeoutMs: 15_000 })),
      );
      return checksum;
    },
    async read(checksum: string) {
      await download(checksum);
      return readFile(getPath(checksum));
    },
    /** Keeps fetching the photos that this node lacks, for example because it was down. */
    async catchUp() {
      const downloadAll = () => void Promise.all(committed.map(download)).catch(console.warn);
      const retries = setInterval(downloadAll, 5_000);
      for await (const checksums of shop.live(node, "listPhotos")) {
        committed = checksums;
        downloadAll();
      }
      clearInterval(retries);
    },
    /** Returns the share of each photo that a node has, from 0 to 1. */
    getProgress: (id: number) =>
      node.service(service, id).getProgress(undefined, { timeoutMs: 500 }),
  };
}

/** A crash leaves either the whole file at `path`, or none. */
async function writeDurably(path: string, bytes: Uint8Array) {
  const temporary = `${path}.${randomUUID()}`;
  await writeFile(temporary, bytes, { flush: true });
  await rename(temporary, path);
  if (process.platform === "win32") return; // Windows cannot fsync a directory.
  const handle = await open(directory);
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
