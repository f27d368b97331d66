import type { Format } from "./fixture.ts";
import { certificates } from "./formats/certificates.ts";
import { orderedSessions, rareEntries } from "./formats/cluster-version-2.ts";
import {
  coreClient,
  coreFiles,
  coreLiveQuery,
  laneFetch,
  laneTransfer,
  rpcCalls,
  storeClient,
} from "./formats/conversations.ts";
import { coreDirectories } from "./formats/core-directories.ts";
import { memberList } from "./formats/member-list.ts";
import { memberMessages } from "./formats/member-messages.ts";
import {
  defineBackedUpNode,
  defineNode,
  handWrittenTable,
  tableWithFiles,
  typedTable,
  upgradedNode,
} from "./formats/nodes.ts";
import { partialFile } from "./formats/partial-file.ts";
import { raftMessages } from "./formats/raft-messages.ts";
import { raftServer } from "./formats/raft-server.ts";
import { sessionLimits } from "./formats/session-limits.ts";
import { storeCatalog } from "./formats/store-catalog.ts";
import {
  continuousBackup,
  lmdbDirectory,
  storeBackup,
  storeDirectory,
} from "./formats/store-directories.ts";
import { transportFrames } from "./formats/transport-frames.ts";
import { typedMachine } from "./formats/typed-machine.ts";
import { wal, walAcks, walDeletedTopics } from "./formats/wal.ts";

/** What a release stores, and every later one must read. Each key names a fixture's folder. */
const storedFormats: Readonly<Record<string, Format>> = {
  certificates,
  "continuous-backup": continuousBackup,
  "core-directories": coreDirectories,
  "hand-written-node": defineNode(handWrittenTable),
  "hand-written-node-with-directory": defineBackedUpNode(handWrittenTable, "directory"),
  "lmdb-directory": lmdbDirectory,
  "node-with-files": defineNode(tableWithFiles),
  "node-with-files-and-bucket": defineBackedUpNode(tableWithFiles, "bucket"),
  "node-with-files-and-directory": defineBackedUpNode(tableWithFiles, "directory"),
  "ordered-sessions": orderedSessions,
  "partial-file": partialFile,
  "raft-server": raftServer,
  "rare-entries": rareEntries,
  "session-limits": sessionLimits,
  "store-backup": storeBackup,
  "store-catalog": storeCatalog,
  "store-directory": storeDirectory,
  "typed-node": defineNode(typedTable),
  "typed-node-with-bucket": defineBackedUpNode(typedTable, "bucket"),
  "upgraded-node": upgradedNode,
  wal,
  "wal-acks": walAcks,
  "wal-deleted-topics": walDeletedTopics,
};

/** What a release sends. Only the releases that can run beside it must understand that. */
export const wireFormats: Readonly<Record<string, Format>> = {
  "core-client": coreClient,
  "core-files": coreFiles,
  "core-live-query": coreLiveQuery,
  "lane-fetch": laneFetch,
  "lane-transfer": laneTransfer,
  "member-list": memberList,
  "member-messages": memberMessages,
  "raft-messages": raftMessages,
  "rpc-calls": rpcCalls,
  "store-client": storeClient,
  "transport-frames": transportFrames,
  "typed-machine": typedMachine,
};

export const formats: Readonly<Record<string, Format>> = { ...storedFormats, ...wireFormats };
