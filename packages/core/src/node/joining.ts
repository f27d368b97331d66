import type { NodeId } from "@octopii/interfaces";
import { membersOf, type RaftStatus } from "@octopii/raft";
import { createClient } from "../client/client.js";
import type { Halt } from "../replica/halt.js";
import type { TaskContext } from "../runtime/task.js";
import type { NodeFrame, Running } from "./opening.js";
import type { NodeStatus } from "./status.js";

/** How long to wait before the members are asked again: the first time, and at most. */
const pauseMs = { first: 500, most: 10_000 };

/**
 * So many times in a row a contact has to count a node whose log is empty among the members before that is believed: one that was cut off only just now
 * may speak of long ago. Whoever goes on asking would undo its own removal.
 */
const maxListings = 4;

/** After so many answers in a row from which nothing follows, some 15 seconds, the operator is told why the node waits. */
const maxDoubts = 6;

/**
 * Has the cluster add this node as a learner, by way of one member, until it belongs to it. Harmless for a node that does already, and for one that
 * was removed: a restart does not undo that.
 */
export async function joinCluster(
  frame: NodeFrame,
  running: Running,
  contact: string,
  { signal, sleep }: TaskContext,
): Promise<void> {
  const { config, ports } = frame;
  const { clock, scheduler, random, logger } = ports;
  const { transport, raft } = running;
  // The node's own transport, which outlives the client.
  const shared = {
    connect: transport.connect.bind(transport),
    listen: transport.listen.bind(transport),
    close: () => Promise.resolve(),
  };
  const client = createClient(
    { addresses: [contact] },
    { transport: shared, clock, scheduler, random: random.fork("joining"), logger },
  );
  let listings = 0;
  let doubts = 0;
  let wasHalted = false;
  /** What the contact knew to be committed when it was asked before. */
  let committed: number | null = null;
  try {
    for (
      let delayMs = pauseMs.first;
      raft.stoppedBy === null && !membersOf(raft.status().configuration).includes(config.id);
    ) {
      try {
        const status = await client.status(contact, { signal });
        if (status.halted !== null && !wasHalted)
          logger.warn({ contact }, haltedMessage(contact, status.halted));
        wasHalted = status.halted !== null;
        let answer = judgeContact(status, committed, config.id, raft.status());
        committed = status.commitIndex;
        if (answer === "absent") {
          await client.addLearner(config.id, config.address, { signal });
          answer = "listed";
        }
        if (answer === "removed") logger.warn({ contact }, removedMessage(config));
        listings = answer === "listed" ? listings + 1 : 0;
        if (listings === maxListings) logger.warn({ contact }, unreachedMessage(config));
        doubts = answer === "unknown" ? doubts + 1 : 0;
        if (doubts === maxDoubts) logger.warn({ contact }, doubtMessage(contact));
        if (answer === "member" || answer === "removed" || listings === maxListings) return;
      } catch (error) {
        if (signal.aborted) return;
        const why = error instanceof Error ? error.message : String(error);
        logger.warn(
          { contact, error },
          `This node could not join the cluster by way of ${contact} yet, and tries again: ${why}`,
        );
      }
      await sleep(delayMs);
      delayMs = Math.min(2 * delayMs, pauseMs.most);
    }
  } finally {
    await client.close();
  }
}

/**
 * What a contact's words mean for this node. @param committed - what the contact knew to be committed when it was asked before; null if it never was.
 */
export function judgeContact(
  {
    members,
    leaderId,
    appliedIndex,
    commitIndex,
  }: Pick<NodeStatus, "members" | "leaderId" | "appliedIndex" | "commitIndex">,
  committed: number | null,
  id: NodeId,
  own: Pick<RaftStatus, "lastIndex" | "leaderId">,
): "member" | "listed" | "removed" | "absent" | "unknown" {
  // One that has just started itself, or is cut off, speaks of long ago. Under load it never has applied all, but what was committed before.
  const isCurrent = leaderId !== 0 && appliedIndex >= (committed ?? commitIndex);
  if (members.some((member) => member.id === id)) {
    // A leader that has reached this node may still be sending it a large snapshot, and its log is empty until that is there.
    if (own.lastIndex > 0 || own.leaderId !== 0) return "member";
    return isCurrent ? "listed" : "unknown";
  }
  if (own.lastIndex === 0) return "absent";
  // Only members are sent the log, so this node was one.
  return isCurrent && appliedIndex >= own.lastIndex ? "removed" : "unknown";
}

function removedMessage({
  id,
  address,
}: {
  readonly id: number;
  readonly address: string;
}): string {
  return `This node seems to have been removed from the cluster, and stays out: "octopii members add ${id} ${address}", or addLearner, takes it back.`;
}

function unreachedMessage({
  id,
  address,
}: {
  readonly id: number;
  readonly address: string;
}): string {
  return `The cluster counts node ${id} among its members, but its leader has sent nothing yet; see that the others can reach it at ${address}, and that this is where they look for it: updateAddress, or "octopii members add ${id} ${address}", tells them.`;
}

function haltedMessage(contact: string, { index, reason }: Halt): string {
  return `This node joins by way of a member that applies nothing: ${contact} has halted at entry ${index}: ${reason}`;
}

function doubtMessage(contact: string): string {
  return `This node waits to join the cluster: ${contact} answers, but follows no leader or has not applied what it knows to be committed, so what it says of the members may be old. If "octopii status" does not show it well again soon, name another member to join by.`;
}
