/** The state that Raft replicates: where each segment is, and how far each consumer has read. */
import { defineStateMachine, Rejection } from "@octopii/core";
import type { Disk, Position, SegmentId } from "./services.ts";

interface Segment {
  readonly id: SegmentId;
  /** The only disk that may append to the segment, or seal it. */
  readonly owner: Disk;
  /** The disks that have received the sealed segment. */
  copies: readonly Disk[];
}

/** The ID of the log that each node has now. A node that loses its disk returns with a new one. */
type LogIds = ReadonlyMap<number, string>;

const isCurrent = (logIds: LogIds, disk: Disk) => logIds.get(disk.node) === disk.logId;

const listHolders = (logIds: LogIds, { owner, copies }: Segment) =>
  [owner, ...copies].filter((disk) => isCurrent(logIds, disk));

export const metadata = defineStateMachine({
  name: "distributed-log",
  state: {
    logIds: new Map<number, string>(),
    /** The last segment of a partition is open. All others are closed. */
    partitions: new Map<string, Segment[]>(),
    positions: new Map<string, Position>(),
  },
  commands: {
    register({ logIds }, disk: Disk) {
      logIds.set(disk.node, disk.logId);
    },
    /** Opens a segment, which closes the previous one. If nodes race, the first one wins. */
    open({ logIds, partitions }, { id, owner }: { id: SegmentId; owner: Disk }) {
      if (!isCurrent(logIds, owner)) throw new Rejection(`Node ${owner.node} is still starting.`);
      const segments = partitions.get(id.partition) ?? [];
      if (id.number !== segments.length) return;
      segments.push({ id, owner, copies: [] });
      partitions.set(id.partition, segments);
    },
    addCopy({ logIds, partitions }, { id, disk }: { id: SegmentId; disk: Disk }) {
      if (!isCurrent(logIds, disk)) throw new Rejection(`Node ${disk.node} is still starting.`);
      const segment = partitions.get(id.partition)?.[id.number];
      if (segment === undefined) throw new Rejection(`Segment ${id.number} does not exist.`);
      if (listHolders(logIds, segment).some(({ node }) => node === disk.node)) return;
      segment.copies = [...segment.copies, disk];
    },
    commit({ positions }, { key, position }: { key: string; position: Position }) {
      positions.set(key, position);
    },
  },
  queries: {
    getOpenSegment: ({ partitions }, partition: string) => partitions.get(partition)?.at(-1),
    getPosition: ({ positions }, key: string) => positions.get(key) ?? { segment: 0, index: 0 },
    countSegments: ({ partitions }, partition: string) => partitions.get(partition)?.length ?? 0,
    listHolders({ logIds, partitions }, id: SegmentId) {
      const segment = partitions.get(id.partition)?.[id.number];
      return segment === undefined ? [] : listHolders(logIds, segment);
    },
    /** Lists the closed segments that exist on this disk and on no other. */
    listSingleCopies({ logIds, partitions }, disk: Disk) {
      const closed = [...partitions.values()].flatMap((segments) => segments.slice(0, -1));
      return closed.filter((segment) => {
        const holders = listHolders(logIds, segment);
        return holders.length === 1 && holders[0]?.logId === disk.logId;
      });
    },
  },
});
