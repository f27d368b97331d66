import { concatBytes, readU64, writeU64 } from "@octopii/common";
import type { Connection, NodeId, Scheduler, Stream } from "@octopii/interfaces";
import {
  decodeConfiguration,
  encodeConfiguration,
  type Index,
  listMembers,
  type RaftStatus,
} from "@octopii/raft";
import { FrameStream } from "../network/frame-stream.ts";

/**
 * The protocol on which a member returns its configuration. The request is empty. The response is
 * one frame: the applied index as a little-endian u64, and the encoded configuration.
 */
export const memberListProtocol = "octopii/members/1";

const indexBytes = 8;
/** Far more than the largest configuration needs. */
const maxFrameBytes = 64 * 1024;

/** The voters and learners in the configuration that a member has applied. */
export interface MemberList {
  readonly appliedIndex: Index;
  readonly members: readonly NodeId[];
}

/** Responds to a request. Without a status, it ends the stream with no frame. */
export function sendMemberList(stream: Stream, status: RaftStatus | undefined): void {
  // This side reads no frames, so their size limit is 0.
  const frames = new FrameStream(stream, 0);
  if (status !== undefined) {
    const index = new Uint8Array(indexBytes);
    writeU64(index, 0, status.appliedIndex);
    frames.write(concatBytes([index, encodeConfiguration(status.configuration)]));
  }
  frames.close();
}

/**
 * Requests a member's list. Returns null without a connection or a valid response.
 * @throws if the connection closes or the timeout passes.
 */
export async function fetchMemberList(
  connection: Connection | null,
  scheduler: Scheduler,
  timeoutMs: number,
): Promise<MemberList | null> {
  if (connection === null) return null;
  const stream = connection.openStream(memberListProtocol);
  const frames = new FrameStream(stream, maxFrameBytes);
  const timer = scheduler.setTimer(timeoutMs, () => frames.close());
  try {
    stream.end();
    const frame = await frames.read();
    if (frame === null) return null;
    const configuration = decodeConfiguration(frame.subarray(indexBytes));
    if (!configuration.accepted) return null;
    return { appliedIndex: readU64(frame, 0), members: listMembers(configuration.value) };
  } finally {
    timer.cancel();
    frames.close();
  }
}
