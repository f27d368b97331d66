import { isRaftError, type RaftNode, type ReadOptions } from "@octopii/raft";
import { CoreError } from "../types/errors.ts";

/**
 * Confirms a read for a remote client. This node may be partitioned and the client can safely try
 * another member, so it fails immediately without a leader or during a repair, and otherwise uses
 * only half of the deadline.
 */
export async function readIndexForClient(
  raft: Pick<RaftNode<unknown>, "readIndex" | "leaderId" | "isRecovering">,
  options: ReadOptions & { readonly timeoutMs: number },
): Promise<void> {
  if (raft.leaderId === 0 || raft.isRecovering) throw unconfirmedError();
  try {
    await raft.readIndex({ ...options, timeoutMs: options.timeoutMs / 2 });
  } catch (error) {
    throw isRaftError(error, "OCTOPII_RAFT_TIMEOUT") ? unconfirmedError(error) : error;
  }
}

const unconfirmedError = (cause?: unknown): CoreError =>
  new CoreError(
    "OCTOPII_UNAVAILABLE",
    "No leader confirmed the read on this node. Try another member.",
    { cause },
  );
