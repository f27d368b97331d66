import { emptyConfiguration } from "@octopii/raft";
import { encodeSnapshotFile } from "@octopii/raft-server/internal";
import type { NodeContext, RunningNode } from "../node-context.js";
import { encodeManifest } from "./backup-format.js";
import {
  encodeLog,
  getHistoryName,
  type HistoryNames,
  partBytes,
  unknownTime,
} from "./backup-objects.js";

/** The pieces of each object, followed by its name. */
export type ObjectMessages = AsyncGenerator<Uint8Array | string, void, void>;

const maxPieceBytes = 256 * 1024;

/**
 * Yields a node's oldest usable snapshot and the applied log after it, as the objects of a
 * continuous backup without times or revisions. It takes no snapshot, because that would compact
 * the log.
 */
export async function* streamHistory(
  { config, dependencies }: NodeContext,
  { group, snapshots, timekeeper }: RunningNode,
  names: HistoryNames,
): ObjectMessages {
  const { cluster, id: nodeId } = config;
  const stored = await snapshots.list(0);
  const { compactedIndex, appliedIndex } = group.raft.status();
  const empty = { index: 0, term: 0, configuration: emptyConfiguration };
  const [base] = [empty, ...stored]
    .filter(({ index }) => index >= compactedIndex)
    .sort((a, b) => a.index - b.index);
  if (base === undefined) throw new Error("its snapshot has just been replaced");
  const stateMachine = dependencies.stateMachine.name ?? null;
  const manifest = encodeManifest({ cluster, stateMachine, createdAt: unknownTime });
  const state = base === empty ? getEmptyState() : snapshots.read(0, base.index);
  const moment = { time: unknownTime, revision: 0, lastHash: 0 };
  const snapshot = { ...moment, index: base.index, nodeId, bytes: 0, isConfirmed: false };
  let parts = 0;
  for await (const chunk of encodeSnapshotFile(base, manifest, state))
    for (let at = 0; at < chunk.length; ) {
      const room = (parts + 1) * partBytes - snapshot.bytes;
      const piece = chunk.subarray(at, at + Math.min(room, maxPieceBytes));
      yield piece;
      at += piece.length;
      snapshot.bytes += piece.length;
      if (piece.length === room) yield names.getPartName(snapshot, parts++);
    }
  yield names.getPartName(snapshot, parts);
  yield names.getSnapshotName(snapshot);
  for (let firstIndex = base.index + 1; firstIndex <= appliedIndex; ) {
    const read = await group.history.read(firstIndex, appliedIndex);
    if (read.length === 0) throw new Error(`entry ${firstIndex} has just been compacted`);
    const index = firstIndex + read.length - 1;
    // The present time lets the replay detect entries that a wrong clock has dated ahead.
    const time = Math.ceil(timekeeper.now() ?? unknownTime);
    const name = names.getLogName({ ...moment, time, index, firstIndex });
    const entries = read.map((entry) => ({ ...entry, time: unknownTime }));
    const bytes = encodeLog(name, entries);
    for (let at = 0; at < bytes.length; at += maxPieceBytes)
      yield bytes.subarray(at, at + maxPieceBytes);
    yield name;
    firstIndex = index + 1;
  }
  yield getHistoryName({ sequence: 1, time: unknownTime, clusterId: names.clusterId, cluster });
}

/** A snapshot file needs a chunk of state, although the replay reads none at index 0. */
async function* getEmptyState(): AsyncGenerator<Uint8Array, void, void> {
  yield Uint8Array.of(0);
}
