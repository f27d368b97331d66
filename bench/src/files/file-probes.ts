import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createReadStream, statSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import type { Readable } from "node:stream";
import { runRound } from "../cluster/load.ts";
import { time } from "../load/timing.ts";

/** The calls that both systems have. */
export interface FileStore {
  put(name: string, source: Readable | Uint8Array): Promise<unknown>;
  open(name: string): Promise<AsyncIterable<Uint8Array>>;
  delete(name: string): Promise<unknown>;
  /** Removes what the reads have left behind. It is not timed. */
  endReads?(): Promise<void>;
}

/** One turn's rate, in MiB or in calls per second. A failed call adds nothing to it. */
export interface Sample {
  readonly rate: number;
  readonly failures: number;
}

/** `count` stored files of `bytes` each. */
export interface FileSet {
  readonly count: number;
  readonly bytes: number;
}

export type FileProbes = {
  /** Stores the files that the reads need. */
  fill(set: FileSet): Promise<void>;
  /** Opens the connection that `isDistant` selects. */
  connectDistant(addresses: string[]): Promise<void>;
  /** Streams the file at `path`. Returns MiB/s. */
  putLarge(path: string): Promise<Sample>;
  deleteLarge(): Promise<unknown>;
  /** Starts `downloads` reads at once. Returns MiB/s. */
  download(load: { set: FileSet; downloads: number; isDistant?: boolean }): Promise<Sample>;
  /** Puts new files, 32 at a time. Returns calls per second. */
  putMany(load: { bytes: number; durationMs: number }): Promise<Sample>;
  /** Reads files, 32 at a time. Returns calls per second. */
  readMany(load: { set: FileSet; durationMs: number }): Promise<Sample>;
};

export const mebibyte: number = 1024 * 1024;
const inFlight = 32;

const toRate = (bytes: number, ms: number): number => ((bytes / mebibyte) * 1_000) / ms;
export const getName = ({ bytes, count }: FileSet, index: number): string =>
  `${count}-of-${bytes}/${index % count}`;

/** Starts an HTTP server, and returns its port. Its connections outlast the others' turns. */
export async function listenOnLoopback(listener: RequestListener): Promise<number> {
  const server = createServer({ keepAliveTimeout: 0 }, listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}

/** Times a transfer of the file at `path`. */
export async function measureSend(path: string, send: () => Promise<unknown>): Promise<Sample> {
  return { rate: toRate(statSync(path).size, await time(send)), failures: 0 };
}

async function read(store: FileStore, set: FileSet, index: number): Promise<true> {
  let left = set.bytes;
  for await (const chunk of await store.open(getName(set, index))) left -= chunk.length;
  if (left !== 0) throw new Error(`The read lacks ${left} bytes.`);
  return true;
}

async function measureCalls(
  durationMs: number,
  send: (index: number) => Promise<unknown>,
): Promise<Sample> {
  const { perSecond, failures } = await runRound({ inFlight, durationMs }, send);
  return { rate: perSecond, failures };
}

/** @param connect - Opens another connection to the same store. */
export function createFileProbes(
  store: FileStore,
  connect: (addresses: string[]) => Promise<FileStore>,
): FileProbes {
  let distant: FileStore | undefined;
  return {
    async fill(set) {
      for (let index = 0; index < set.count; index++)
        await store.put(getName(set, index), randomBytes(set.bytes));
    },
    async connectDistant(addresses) {
      distant = await connect(addresses);
    },
    putLarge: (path) =>
      measureSend(path, () =>
        store.put("large", createReadStream(path, { highWaterMark: mebibyte })),
      ),
    deleteLarge: () => store.delete("large"),
    async download({ set, downloads, isDistant }) {
      const source = isDistant ? (distant as FileStore) : store;
      // In a round without a duration, each caller makes one call.
      const round = { inFlight: downloads, durationMs: 0 };
      const { perSecond, failures } = await runRound(round, (index) => read(source, set, index));
      await store.endReads?.();
      return { rate: (perSecond * set.bytes) / mebibyte, failures };
    },
    putMany({ bytes, durationMs }) {
      const content = randomBytes(bytes);
      return measureCalls(durationMs, (index) => store.put(`new/${process.pid}/${index}`, content));
    },
    readMany: ({ set, durationMs }) =>
      measureCalls(durationMs, (index) => read(store, set, index)).finally(() =>
        store.endReads?.(),
      ),
  };
}
