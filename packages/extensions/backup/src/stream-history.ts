import type { BackedUpNode } from "@octopii/core/internal";
import { createHead, encodeHead } from "./backup-head.ts";
import { encodeLog, HistoryNames, partBytes, unknownTime } from "./backup-objects.ts";

const maxPieceBytes = 256 * 1024;

/**
 * Yields a node's oldest usable snapshot and the applied log after it, as the objects of a
 * continuous backup without times or revisions. It takes no snapshot, because that would compact
 * the log. The pieces of each object are followed by its name. The head comes last.
 */
export async function* streamHistory(
  node: BackedUpNode,
): AsyncGenerator<Uint8Array | string, void, void> {
  const { cluster, clusterId } = node;
  // The copy has only one history, for which the cluster's ID serves as the ID.
  const names = new HistoryNames(clusterId);
  const completeAt = Math.floor(node.getClusterTime() ?? unknownTime);
  const base = await node.openOldestSnapshot(unknownTime);
  const { appliedIndex } = node.status();
  const moment = { index: base.index, time: unknownTime, revision: 0 };
  const snapshot = { ...moment, id: 1, previous: 0, bytes: 0, ageMs: 0, isConfirmed: false };
  let last = snapshot.id;
  let parts = 0;
  for await (const chunk of base.chunks)
    for (let at = 0; at < chunk.length;) {
      const room = (parts + 1) * partBytes - snapshot.bytes;
      const piece = chunk.subarray(at, at + Math.min(room, maxPieceBytes));
      yield piece;
      at += piece.length;
      snapshot.bytes += piece.length;
      if (piece.length === room) yield names.getPartName(snapshot, parts++);
    }
  yield names.getPartName(snapshot, parts);
  yield names.getSnapshotName(snapshot);
  for (let firstIndex = base.index + 1; firstIndex <= appliedIndex;) {
    const read = await node.readEntries(firstIndex, appliedIndex);
    if (read.length === 0) throw new Error(`entry ${firstIndex} has just been compacted`);
    const index = firstIndex + read.length - 1;
    // The present time lets the replay detect entries that a wrong clock has dated ahead.
    const time = Math.ceil(node.getClusterTime() ?? unknownTime);
    const name = names.getLogName({
      ...moment,
      time,
      index,
      firstIndex,
      previous: last,
      id: ++last,
    });
    const bytes = encodeLog(name, read, node.getClusterVersion(index), () => unknownTime);
    for (let at = 0; at < bytes.length; at += maxPieceBytes)
      yield bytes.subarray(at, at + maxPieceBytes);
    yield name;
    firstIndex = index + 1;
  }
  // A `key` of 0 means that the objects are not encrypted.
  const own = { history: clusterId, cluster, clusterId, key: 0 };
  const position = { ...moment, index: appliedIndex };
  yield encodeHead({ ...createHead(null, own), last, position, completeAt });
  yield "head";
}
