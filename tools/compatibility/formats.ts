import type { Format } from "./fixture.js";
import { certificates } from "./formats/certificates.js";
import {
  coreClient,
  coreLiveQuery,
  laneFetch,
  laneTransfer,
  rpcCalls,
  storeClient,
} from "./formats/conversations.js";
import { coreDirectories } from "./formats/core-directories.js";
import { memberList } from "./formats/member-list.js";
import { memberMessages } from "./formats/member-messages.js";
import { partialFile } from "./formats/partial-file.js";
import { raftMessages } from "./formats/raft-messages.js";
import { raftServer } from "./formats/raft-server.js";
import {
  continuousBackup,
  lmdbDirectory,
  storeBackup,
  storeDirectory,
} from "./formats/store-directories.js";
import { transportFrames } from "./formats/transport-frames.js";
import { typedMachine } from "./formats/typed-machine.js";
import { wal, walDeletedTopics } from "./formats/wal.js";

/** All formats, by the name of their fixture directory. */
export const formats: Readonly<Record<string, Format>> = {
  certificates,
  "continuous-backup": continuousBackup,
  "core-client": coreClient,
  "core-directories": coreDirectories,
  "core-live-query": coreLiveQuery,
  "lane-fetch": laneFetch,
  "lane-transfer": laneTransfer,
  "lmdb-directory": lmdbDirectory,
  "member-list": memberList,
  "member-messages": memberMessages,
  "partial-file": partialFile,
  "raft-messages": raftMessages,
  "raft-server": raftServer,
  "rpc-calls": rpcCalls,
  "store-backup": storeBackup,
  "store-client": storeClient,
  "store-directory": storeDirectory,
  "transport-frames": transportFrames,
  "typed-machine": typedMachine,
  wal,
  "wal-deleted-topics": walDeletedTopics,
};
