import type { NodeId } from "@octopii/interfaces";
import { type Index, membersOf, type RaftNode } from "@octopii/raft";
import type { CallOptions } from "../call-options.js";
import { CoreError } from "../errors.js";
import type { AddressBook } from "../replica/address-book.js";
import type { ApplyResult, Replica } from "../replica/replica.js";
import type { MemberCalls } from "../service/member-calls.js";
import { statusMethod } from "../service/methods.js";
import { encodeSkip } from "../sessions/envelope.js";
import { resultOf } from "../sessions/outcome.js";

/** How long another member may take to say how far it is: one that is down is not waited for. */
const askMs = 1_000;

/** What the leader carries an operation out with. */
export interface Decider {
  readonly raft: RaftNode<ApplyResult>;
  readonly replica: Replica;
  readonly memberCalls: MemberCalls;
  readonly book: AddressBook;
}

/**
 * Has the leader put it into the log that the cluster skips an entry. Only one at which the leader itself has halted, and that no member within
 * reach has applied: what one can apply, the others can once they are mended, and then nothing is to be lost.
 */
export async function skipOnLeader(
  decider: Decider,
  index: Index,
  limits: CallOptions & { readonly timeoutMs: number },
): Promise<void> {
  const { raft, replica } = decider;
  const { id, role, configuration } = raft.status();
  if (role !== "leader")
    throw new CoreError(
      "OCTOPII_CORE_UNAVAILABLE",
      "Only the leader can have an entry skipped, and none is known now.",
    );
  if (replica.hasSkipped(index)) return;
  if (replica.halt?.index !== index)
    throw refused(
      `node ${id}, the leader, has not halted at entry ${index}${haltedElsewhere(replica)}`,
    );
  const others = membersOf(configuration).filter((member) => member !== id);
  const applied = await Promise.all(
    others.map((member) => appliedIndexOf(decider, member, limits)),
  );
  const healthy = others.filter((_, i) => (applied[i] as Index) >= index);
  if (healthy.length > 0) {
    throw refused(
      `node ${healthy.join(" and ")} could apply entry ${index}; see what differs there, and start the nodes that halted again`,
    );
  }
  resultOf(await raft.propose(encodeSkip(index), limits));
}

function haltedElsewhere({ halt }: Replica): string {
  return halt === null ? "" : `, but at entry ${halt.index}`;
}

const refused = (why: string): CoreError =>
  new CoreError("OCTOPII_CORE_CHANGE_REFUSED", `Nothing is skipped: ${why}.`);

/** @returns 0 for a member that does not say. */
async function appliedIndexOf(
  { memberCalls }: Decider,
  member: NodeId,
  { timeoutMs, signal }: CallOptions,
): Promise<Index> {
  const options = {
    timeoutMs: Math.min(askMs, timeoutMs ?? askMs),
    ...(signal !== undefined && { signal }),
  };
  try {
    return (await memberCalls.callNow(member, statusMethod, undefined, options)).appliedIndex;
  } catch {
    signal?.throwIfAborted();
    return 0;
  }
}
