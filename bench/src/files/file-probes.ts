import { randomBytes } from "node:crypto";
import { createReadStream, statSync } from "node:fs";
import type { Readable } from "node:stream";
import { type RoundResult, runRound } from "../cluster/load.js";

/** The calls that both systems have. */
export interface FileStore {
  put(name: string, source: Readable | Uint8Array): Promise<unknown>;
  open(name: string): Promise<AsyncIterable<Uint8Array>>;
  delete(name: string): Promise<unknown>;
}

/** `path` is the large file. A transfer returns its rate in MiB/s. */
export type FileProbes = {
  putLarge(path: string): Promise<number>;
  readLarge(path: string): Promise<number>;
  deleteLarge(): Promise<unknown>;
  putSmall(durationMs: number): Promise<RoundResult>;
};

export const mebibyte: number = 1024 * 1024;

export async function measureRate(path: string, transfer: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await transfer();
  return ((statSync(path).size / mebibyte) * 1_000) / (performance.now() - startedAt);
}

export function createFileProbes(store: FileStore): FileProbes {
  const small = randomBytes(4_096);
  return {
    putLarge: (path) =>
      measureRate(path, () =>
        store.put("large", createReadStream(path, { highWaterMark: mebibyte })),
      ),
    readLarge: (path) =>
      measureRate(path, async () => {
        let left = statSync(path).size;
        for await (const chunk of await store.open("large")) left -= chunk.length;
        if (left !== 0) throw new Error(`The read lacks ${left} bytes.`);
      }),
    deleteLarge: () => store.delete("large"),
    putSmall: (durationMs) =>
      runRound({ inFlight: 32, durationMs }, (index) =>
        store.put(`small/${process.pid}/${index}`, small),
      ),
  };
}
