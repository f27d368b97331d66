import { TimeShare } from "@octopii/common";
import type { Clock, Scheduler } from "@octopii/interfaces";
import {
  asBuffer,
  measureRow,
  measureRowAt,
  readRow,
  rowHeaderBytes,
  type Write,
  writeRow,
} from "../encoding/rows.ts";
import type { RowsSnapshot } from "./checked-rows.ts";

/** A snapshot is all rows in key order. */
export interface StoreSnapshot {
  readonly chunks: AsyncIterable<Uint8Array>;
  release(): void;
}

/** How much of a snapshot is processed in one step: a few thousand small rows. */
const chunkBytes = 64 * 1024;

/** What a snapshot needs to share the event loop. */
export interface SnapshotTime {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
}

/** Streams a view in the background, until it is released. */
export function writeSnapshot(view: RowsSnapshot, time: SnapshotTime): StoreSnapshot {
  const share = new TimeShare(time);
  let isReleased = false;
  async function* readChunks(): AsyncGenerator<Uint8Array, void, void> {
    while (!isReleased) {
      const rows = view.read(chunkBytes)?.map(([key, value]): Write => ({ key, value }));
      if (rows === undefined) return;
      const chunk = new Uint8Array(rows.reduce((sum, row) => sum + measureRow(row), 0));
      const buffer = asBuffer(chunk);
      rows.reduce((at, row) => writeRow(buffer, at, row), 0);
      yield chunk;
      await share.step();
    }
  }
  const release = (): void => {
    isReleased = true;
    view.release();
  };
  return { chunks: readChunks(), release };
}

/** Parses a snapshot into small batches of rows, whatever the sizes of its chunks. */
export async function* readSnapshot(
  chunks: AsyncIterable<Uint8Array>,
  time: SnapshotTime,
): AsyncGenerator<[string, Uint8Array][], void, void> {
  const share = new TimeShare(time);
  let pending: Uint8Array[] = [];
  let pendingBytes = 0;
  let neededBytes = rowHeaderBytes;
  for await (const chunk of chunks) {
    pending.push(chunk);
    pendingBytes += chunk.length;
    if (pendingBytes < neededBytes) continue;
    const buffer = Buffer.concat(pending);
    let at = 0;
    const hasRow = (): boolean => {
      const left = buffer.length - at;
      neededBytes = left < rowHeaderBytes ? rowHeaderBytes : measureRowAt(buffer, at);
      return left >= neededBytes;
    };
    while (hasRow()) {
      const batch: [string, Uint8Array][] = [];
      for (const end = at + chunkBytes; at < end && hasRow(); at += neededBytes) {
        const { key, value } = readRow(buffer, at);
        if (value === undefined) throw new RangeError("The snapshot has a row without a value.");
        batch.push([key, value]);
      }
      yield batch;
      await share.step();
    }
    pending = [buffer.subarray(at)];
    pendingBytes = buffer.length - at;
  }
  if (pendingBytes > 0) throw new RangeError("The snapshot ends in the middle of a row.");
}
