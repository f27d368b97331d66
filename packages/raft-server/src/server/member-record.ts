import { hashFnv1a } from "@octopii/common";
import type { NodeId, WriteAheadLog } from "@octopii/interfaces";
import { inconsistent } from "@octopii/raft/internal";
import { isWalrusError } from "@octopii/walrus";
import type { BootstrapState } from "../bootstrap/bootstrap-protocol.js";
import { hasHardState } from "../storage/wal-log-storage.js";

/** The name ends with the version of the format, which is {@link MemberRecord} as JSON. */
const topic = "raft/member/1";

/**
 * A server's identity. It shares the WAL with the votes, so it is durable before any later vote and
 * cannot outlive them.
 */
export interface MemberRecord extends BootstrapState {
  /** The node and the name of its cluster. */
  readonly owner: string;
  readonly logId: string;
  /** The initial voters, ascending. Fixed once there is a cluster ID. */
  readonly voters: readonly NodeId[];
}

/**
 * Reads the record, or durably creates it in a new WAL.
 * @throws {RaftError} `STORAGE_INCONSISTENT` if the WAL has lost data or belongs to another node.
 */
export async function loadMemberRecord(
  wal: WriteAheadLog,
  { owner, voters }: Pick<MemberRecord, "owner" | "voters">,
  hasSnapshots: boolean,
): Promise<MemberRecord> {
  const { directory } = wal.config;
  const { logId } = wal.status();
  const rejectLostData = (): never => {
    const message = `The log in ${directory} has lost data, or was not written by a Raft server. Move the directory away and start again, so that the leader repairs this node. If the other voters have no quorum, keep it and call recoverRaftServer() instead.`;
    throw inconsistent(message, { directory });
  };
  const [entry] = await wal.read(topic, wal.bounds(topic).first).catch((error: unknown) => {
    if (isWalrusError(error, "OCTOPII_WALRUS_DATA_LOSS")) return rejectLostData();
    throw error;
  });
  if (entry === undefined && !hasSnapshots && !hasHardState(wal, 0)) {
    const record = createMemberRecord(wal, { owner, voters });
    await saveMemberRecord(wal, record);
    return record;
  }
  const record: MemberRecord | undefined =
    entry && JSON.parse(Buffer.from(entry.payload).toString());
  if (record?.logId !== logId) return rejectLostData();
  if (record.owner !== owner) {
    const message = `${directory} belongs to ${record.owner}, not to ${owner}. Give each node its own directory.`;
    throw inconsistent(message, { directory });
  }
  return record.clusterId === 0 ? { ...record, voters } : record;
}

/** Returns the record of a directory that belongs to no cluster yet. */
export function createMemberRecord(
  wal: WriteAheadLog,
  { owner, voters }: Pick<MemberRecord, "owner" | "voters">,
): MemberRecord {
  const { logId } = wal.status();
  const storageId = hashFnv1a(logId);
  return {
    owner,
    logId,
    storageId,
    clusterId: 0,
    voters,
    hasHistory: false,
    bootstrapStorageIds: [],
    peers: [],
  };
}

/** Replaces the record atomically, and resolves when it is durable. */
export async function saveMemberRecord(wal: WriteAheadLog, record: MemberRecord): Promise<void> {
  await wal.appendBatch([
    { topic, append: [Buffer.from(JSON.stringify(record))] },
    { topic, truncateFront: wal.bounds(topic).next },
  ]);
}
