/** Raft messages, and the stream that carries a snapshot. */

import {
  decodeMessages,
  encodeMessages,
  type InstallSnapshot,
  type Message,
} from "../../../packages/raft/src/index.ts";
import { type MessageType, readRejections } from "../../../packages/raft/src/messages.ts";
import {
  encodeSnapshot,
  snapshotResults,
} from "../../../packages/raft-server/src/network/snapshot-transfers.ts";
import { encodeText, type Format } from "../fixture.ts";
import { createConstants, createSample, defineSamples } from "../samples.ts";

const join = (chunks: readonly Uint8Array[]): Uint8Array => new Uint8Array(Buffer.concat(chunks));

const envelope = { group: 1, from: 2, to: 3, term: 2 ** 40 };
const commit = { commitIndex: 8, commitTerm: 4 };
const prefix = { bytes: 9, crc32: 7 };
const configuration = {
  voters: [1, 2],
  votersOutgoing: [2, 3],
  learners: [4],
  learnersNext: [3],
  autoLeave: true,
};
const snapshot = { index: 12, term: 5, configuration };
const entries = (["command", "noop", "configuration", "bootstrap"] as const).map((kind, at) => ({
  index: 11 + at,
  term: 6,
  kind,
  data: encodeText(kind === "noop" ? "" : kind),
}));

/** The type requires a sample of every message. */
const bodies: {
  [Type in MessageType]: Omit<Extract<Message, { type: Type }>, "type" | keyof typeof envelope>;
} = {
  AppendEntries: { prevLogIndex: 10, prevLogTerm: 5, entries, leaderCommit: 9 },
  AppendEntriesResponse: { rejected: true, index: 10, hintIndex: 7, hintTerm: 4 },
  InstallSnapshot: { snapshot, omitted: prefix },
  SnapshotResumeOffset: { index: 12, prefix },
  RequestVote: { lastLogIndex: 10, lastLogTerm: 5, leadershipTransfer: true, ...commit },
  RequestVoteResponse: { granted: true, ...commit },
  PreVote: { lastLogIndex: 10, lastLogTerm: 5, ...commit },
  PreVoteResponse: { granted: false, ...commit },
  Heartbeat: { commitIndex: 8, acknowledgedIndex: 9, acknowledgedTerm: 5, readRound: 6 },
  HeartbeatResponse: { applyProgress: { appliedIndex: 7, steps: 4 }, readRound: 6 },
  Recover: { recoveryId: 21 },
  RecoverResponse: { recoveryId: 21, index: 10 },
  ReadIndex: { requestId: 22, lease: true },
  ReadIndexResponse: { requestId: 22, index: 10, rejection: null },
  TimeoutNow: {},
};

const storageId = 2 ** 52 + 1;
const recorded = { ...configuration, storageIds: { 1: storageId, 2: 0 } };
const storageFields = [
  ["AppendEntriesResponse", { storageId }],
  ["Heartbeat", { storageId }],
  ["RequestVoteResponse", { storageId, candidateStorageId: storageId + 1 }],
  ["InstallSnapshot", { snapshot: { ...snapshot, configuration: recorded } }],
] as const;

const messages = [
  ...Object.entries(bodies).map(([type, body]) => ({ name: type, type, body })),
  ...storageFields.map(([type, fields]) => ({
    name: `${type} with storage IDs`,
    type,
    body: { ...bodies[type], ...fields },
  })),
].map(({ name, type, body }) => [
  name,
  createSample([{ type, ...envelope, ...body } as Message], {
    encode: (value) => join(encodeMessages(value)),
    decode: decodeMessages,
  }),
]);

const message: InstallSnapshot = { type: "InstallSnapshot", ...envelope, snapshot };
async function* readState(): AsyncGenerator<Uint8Array> {
  yield encodeText("state");
}
const snapshotRequests: string[] = [];
for await (const request of encodeSnapshot(message, readState()))
  snapshotRequests.push(Buffer.from(request).toString("hex"));

export const raftMessages: Format = defineSamples({
  ...Object.fromEntries(messages),
  "read rejections": createConstants(Object.fromEntries(readRejections.entries())),
  "snapshot stream": createConstants({ requests: snapshotRequests, ...snapshotResults }),
});
