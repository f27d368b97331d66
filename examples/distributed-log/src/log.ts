/** Serves clients, by routing each call to the node that has the segment. */
import type { Node } from "@octopii/core";
import { RpcError, type ServiceHandlers } from "@octopii/rpc";
import { listReachable, peerTimeoutMs, tryMembers } from "./failover.ts";
import { metadata } from "./metadata.ts";
import { type logService, type SegmentId, segmentService } from "./services.ts";

export function createLog(node: Node): ServiceHandlers<typeof logService> {
  const { commit, getPosition } = metadata.client(node);
  return {
    append: ({ partition, text }, { signal }) => append(node, partition, text, signal),
    commit: ({ partition, consumer, position }, { signal }) =>
      commit({ key: `${partition}/${consumer}`, position }, { signal }),
    async *read({ partition, consumer }, { signal }) {
      let { segment, index } = await getPosition(`${partition}/${consumer}`, { signal });
      for await (const count of metadata.live(node, "countSegments", partition, { signal })) {
        for (; segment < count; segment++) {
          yield* readSegment(node, { partition, number: segment }, index, signal);
          index = 0;
        }
      }
      throw new RpcError("UNAVAILABLE", "The node is closing.");
    },
  };
}

/** Appends to the open segment. If that is full or its owner fails, the next node opens another. */
async function append(node: Node, partition: string, text: string, signal: AbortSignal) {
  const options = { signal, timeoutMs: peerTimeoutMs };
  for (;;) {
    const open = await metadata.client(node).getOpenSegment(partition, { signal });
    if (open !== undefined) {
      const { id, owner } = open;
      try {
        const index = await node.service(segmentService, owner.node).append({ id, text }, options);
        if (index !== null) return { segment: id.number, index };
      } catch (error) {
        signal.throwIfAborted();
        // The owner may have stored the entry, in which case the log will have it twice.
        console.warn(`Moving ${partition} away from node ${owner.node}: ${String(error)}`);
      }
    }
    const next = { partition, number: open === undefined ? 0 : open.id.number + 1 };
    const members = listReachable(node, open?.owner.node);
    await tryMembers(members, (member) => node.service(segmentService, member).open(next, options));
  }
}

/** Streams a segment up to its seal. If one holder fails, the next continues where it stopped. */
async function* readSegment(node: Node, id: SegmentId, index: number, signal: AbortSignal) {
  const name = `Segment ${id.number} of ${id.partition}`;
  const holders = await metadata.client(node).listHolders(id, { signal });
  if (holders.length === 0)
    throw new RpcError("DATA_LOSS", `${name} was on a lost disk. Seek to ${id.number + 1}.`);
  let after = index;
  for (const { node: member, logId } of holders) {
    if (!listReachable(node).includes(member)) continue;
    try {
      const holder = node.service(segmentService, member);
      for await (const entry of holder.read({ id, logId, after }, { signal })) {
        yield entry;
        after = entry.position.index;
      }
      return;
    } catch (error) {
      signal.throwIfAborted();
      console.warn(`${name} is unreadable on node ${member}: ${String(error)}`);
    }
  }
  const nodes = holders.map((holder) => holder.node).join(" or ");
  throw new RpcError("UNAVAILABLE", `${name} is unavailable. Start node ${nodes}.`);
}
