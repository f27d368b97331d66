import type { Format } from "./fixture.ts";
import { certificates } from "./formats/certificates.ts";
import { orderedSessions, rareEntries } from "./formats/cluster-version-2.ts";
import {
  declaredKinds,
  packedFiles,
  rareFileEntries,
  tableWithUploads,
  unusedUploads,
} from "./formats/cluster-version-3.ts";
import { largerFiles, rareFileLimits } from "./formats/cluster-version-4.ts";
import {
  coreClient,
  coreFiles,
  coreLiveQuery,
  coreValues,
  laneFetch,
  laneTransfer,
  rpcCalls,
  storeClient,
  storeClientValues,
} from "./formats/conversations.ts";
import { coreDirectories } from "./formats/core-directories.ts";
import { coreFailures, storeFailures } from "./formats/failures.ts";
import { feedIds } from "./formats/feed-ids.ts";
import { liveValues } from "./formats/live-values.ts";
import { memberList } from "./formats/member-list.ts";
import { memberMessages } from "./formats/member-messages.ts";
import { halfMigratedRows, halfMigratedStep, migratedMachine } from "./formats/migrations.ts";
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
import { storeUploads } from "./formats/store-uploads.ts";
import { lmdbValues, storeExport, storeValues } from "./formats/store-values.ts";
import { transportFrames } from "./formats/transport-frames.ts";
import { typedMachine } from "./formats/typed-machine.ts";
import { wal, walAcks, walDeletedTopics } from "./formats/wal.ts";

/** What a release stores, and every later one must read. Each key names a fixture's folder. */
const storedFormats: Readonly<Record<string, Format>> = {
  certificates,
  "continuous-backup": continuousBackup,
  "core-directories": coreDirectories,
  "declared-kinds": declaredKinds,
  "feed-ids": feedIds,
  "half-migrated-rows": halfMigratedRows,
  "half-migrated-step": halfMigratedStep,
  "hand-written-node": defineNode(handWrittenTable),
  "hand-written-node-with-directory": defineBackedUpNode(handWrittenTable, "directory"),
  "larger-files": largerFiles,
  "lmdb-directory": lmdbDirectory,
  "lmdb-values": lmdbValues,
  "migrated-machine": migratedMachine,
  "node-with-files": defineNode(tableWithFiles),
  "node-with-files-and-bucket": defineBackedUpNode(tableWithFiles, "bucket"),
  "node-with-files-and-directory": defineBackedUpNode(tableWithFiles, "directory"),
  "node-with-files-and-own-disk": defineBackedUpNode(tableWithFiles, "own disk"),
  "node-with-uploads": defineNode(tableWithUploads),
  "node-with-uploads-and-bucket": defineBackedUpNode(tableWithUploads, "bucket"),
  "ordered-sessions": orderedSessions,
  "packed-files": packedFiles,
  "partial-file": partialFile,
  "raft-server": raftServer,
  "rare-entries": rareEntries,
  "rare-file-entries": rareFileEntries,
  "rare-file-limits": rareFileLimits,
  "session-limits": sessionLimits,
  "store-backup": storeBackup,
  "store-catalog": storeCatalog,
  "store-directory": storeDirectory,
  "store-export": storeExport,
  "store-uploads": storeUploads,
  "store-values": storeValues,
  "typed-node": defineNode(typedTable),
  "typed-node-with-bucket": defineBackedUpNode(typedTable, "bucket"),
  "unused-uploads": unusedUploads,
  "upgraded-node": upgradedNode,
  wal,
  "wal-acks": walAcks,
  "wal-deleted-topics": walDeletedTopics,
};

/** What a release sends. Only the releases that can run beside it must understand that. */
export const wireFormats: Readonly<Record<string, Format>> = {
  "core-client": coreClient,
  "core-failures": coreFailures,
  "core-files": coreFiles,
  "core-live-query": coreLiveQuery,
  "core-values": coreValues,
  "lane-fetch": laneFetch,
  "lane-transfer": laneTransfer,
  "live-values": liveValues,
  "member-list": memberList,
  "member-messages": memberMessages,
  "raft-messages": raftMessages,
  "rpc-calls": rpcCalls,
  "store-client": storeClient,
  "store-client-values": storeClientValues,
  "store-failures": storeFailures,
  "transport-frames": transportFrames,
  "typed-machine": typedMachine,
};

export const formats: Readonly<Record<string, Format>> = { ...storedFormats, ...wireFormats };
