import { isRaftError, type RaftNode, type ReadOptions } from "@octopii/raft";
import { CoreError } from "../types/errors.js";

/**
 * Has Raft confirm a read that a client has asked for. It can ask another member, which does no harm, and this one may be cut off: so it is told
 * at once that nobody leads, and otherwise has half of its time left.
 */
export async function readIndexForClient(
  raft: Pick<RaftNode<unknown>, "readIndex" | "leaderId">,
  options: ReadOptions & { readonly timeoutMs: number },
): Promise<void> {
  if (raft.leaderId === 0) throw unconfirmed();
  try {
    await raft.readIndex({ ...options, timeoutMs: options.timeoutMs / 2 });
  } catch (error) {
    throw isRaftError(error, "OCTOPII_RAFT_TIMEOUT") ? unconfirmed(error) : error;
  }
}

const unconfirmed = (cause?: unknown): CoreError =>
  new CoreError(
    "OCTOPII_CORE_UNAVAILABLE",
    "No leader confirmed the read to this node; ask another one.",
    { cause },
  );
