import { DirectLogFiles } from "@octopii/system";
import { WalrusError } from "../../errors.ts";
import { writeAndSync } from "../../files.ts";
import {
  ackFormatVersion,
  FrameKind,
  RecordType,
  repairMarkerName,
  shutdownMarkerName,
  stagedSuffix,
  unacceptedLossName,
} from "../../format/format.ts";
import { encodeCleanShutdownMarker } from "../../format/marker.ts";
import type { LogDirectory } from "../../recovery/directory.ts";
import { encodeLoss, type UnacceptedLoss } from "../../recovery/unaccepted-loss.ts";
import { LogState } from "../../state/log-state.ts";
import { FrameBuilder } from "../../write/frame-builder.ts";
import { SegmentWriter } from "../../write/segment-writer.ts";
import type { LogContents } from "./types.ts";

const maxFrameBytes = 1024 * 1024;
const maxFrameEntries = 1024;

/** The log that a repair writes. */
export interface NewLog {
  readonly contents: LogContents;
  readonly logId: Uint8Array;
  /** Whether the log gets the repair marker. */
  readonly lostData: boolean;
  readonly loss: UnacceptedLoss | null;
  readonly segmentBytes: number;
}

class StagedSegmentWriter extends SegmentWriter {
  override path(number: number): string {
    return super.path(number) + stagedSuffix;
  }
}

/** Writes and fsyncs the files of a cleanly closed log, under their staged names. */
export async function stageLog(
  log: LogDirectory,
  { contents, logId, lostData, loss, segmentBytes }: NewLog,
): Promise<void> {
  const { fileSystem, directory, hasher } = log;
  const logFiles = new DirectLogFiles(fileSystem);
  const writer = new StagedSegmentWriter({
    ...log,
    logFiles,
    logId,
    limits: { segmentBytes },
    preallocateBytes: 0,
  });
  const state = new LogState();
  if (contents.topics.some(({ acknowledged }) => acknowledged !== undefined))
    state.formatVersion = ackFormatVersion;
  // Topic IDs start at 1. Each topic is declared empty, and the frames below append its entries.
  for (const [at, { name, first }] of contents.topics.entries())
    rejectInvalid(state.declare({ id: at + 1, name, first, next: first }));
  let active = await writer.create(state);
  try {
    for await (const frame of buildFrames(contents, Math.min(maxFrameBytes, segmentBytes >>> 2))) {
      if (active.used && active.end + frame.byteLength > segmentBytes)
        active = (await writer.roll(active, state)).segment;
      const finished = frame.finish(FrameKind.commit, active.location, hasher);
      // No frame needs its own fsync, because sealing or the `sync()` below covers it.
      await active.write(finished, false);
      active.advance(finished, false);
      rejectInvalid(state.applyCommit(frame.records, active.number)?.problem ?? null);
    }
    await active.sync();
  } finally {
    await active.close();
  }
  const stage = (name: string, bytes: Uint8Array): Promise<void> =>
    writeAndSync(fileSystem, `${directory}/${name}${stagedSuffix}`, "create", (file) =>
      file.write([bytes], 0),
    );
  const end = { logId, segment: active.number, end: active.end, last: active.previous };
  await stage(shutdownMarkerName, encodeCleanShutdownMarker(end, hasher));
  if (lostData) await stage(repairMarkerName, Buffer.from("This log lost data in a repair.\n"));
  if (loss !== null) await stage(unacceptedLossName, encodeLoss(loss));
}

/** Yields the entries of each topic, and then its cursors. */
async function* buildFrames(contents: LogContents, maxBytes: number): AsyncGenerator<FrameBuilder> {
  for (const [at, { name, first, next, cursors, acknowledged = {} }] of contents.topics.entries()) {
    for (let from = first; from < next;) {
      const frame = new FrameBuilder();
      const maxEntries = Math.min(next - from, maxFrameEntries);
      for (const { index, payload } of await contents.read(name, from, { maxBytes, maxEntries }))
        frame.add(RecordType.append, at + 1, index, payload);
      if (frame.count === 0) rejectInvalid(`topic "${name}" has no entry ${from}`);
      from += frame.count;
      yield frame;
    }
    const frame = new FrameBuilder();
    for (const [cursor, position] of Object.entries(cursors))
      frame.addCursor(at + 1, cursor, position);
    for (const [cursor, ranges] of Object.entries(acknowledged)) {
      for (const range of ranges) frame.addAck(at + 1, cursor, range);
    }
    if (frame.count > 0) yield frame;
  }
}

function rejectInvalid(problem: string | null): void {
  if (problem === null) return;
  const message = `The contents selected for the repaired log are invalid: ${problem}. Nothing was changed.`;
  throw new WalrusError("OCTOPII_INVALID_ARGUMENT", message);
}
