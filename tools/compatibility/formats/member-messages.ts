/** What members send to each other apart from Raft messages. */

import { idleMethod } from "../../../packages/core/src/cluster/leadership/busy-leader-transfer.ts";
import { handoverMethod } from "../../../packages/core/src/cluster/leadership/handover.ts";
import { pauseMethod } from "../../../packages/core/src/cluster/leadership/leader-pause.ts";
import { releaseMethod } from "../../../packages/core/src/cluster/leadership/release-leader.ts";
import { noRoomMethod } from "../../../packages/core/src/files/keeper/log-room.ts";
import type { NodeStatus } from "../../../packages/core/src/index.ts";
import {
  revokedCode,
  revokedWhileOpenCode,
  tooManyClientsCode,
} from "../../../packages/core/src/network/transport/close-codes.ts";
import {
  type MemberReport,
  memberReportMethod,
} from "../../../packages/core/src/node/exchange-reports.ts";
import { adminMethod } from "../../../packages/core/src/protocol/admin-request.ts";
import {
  decodeEnvelope,
  decodeWithdrawal,
  encodeSkip,
  encodeWithdrawal,
} from "../../../packages/core/src/protocol/envelope.ts";
import {
  claimsMethod,
  collectUploadsMethod,
  copyMethod,
  holdMethod,
  holdsAllMethod,
  type PackList,
  packsMethod,
} from "../../../packages/core/src/protocol/file-methods.ts";
import {
  barrierMethod,
  claimOwnBackupMethod,
  forwardMethod,
  leaderMethod,
  serialNumbersMethod,
  statusMethod,
  versionMethod,
} from "../../../packages/core/src/protocol/methods.ts";
import { prependCommit } from "../../../packages/core/src/rpc/forwarded-commit.ts";
import { encodeForwarded, getForwardedCaller } from "../../../packages/core/src/rpc/forwarder.ts";
import { diskLowMethod } from "../../../packages/core/src/storage/space/disk-monitor.ts";
import { claimService } from "../../../packages/extensions/store/src/node/batch-claims.ts";
import { totalsService } from "../../../packages/extensions/store/src/node/serve-calls.ts";
import {
  inputLimitMethod,
  queryMethod,
} from "../../../packages/extensions/store/src/remote/rpc/protocol.ts";
import { codeService } from "../../../packages/extensions/store/src/schema/schema-migrator.ts";
import type { Connection, Stream } from "../../../packages/interfaces/src/index.ts";
import { hashBytes, hashText, hashWord } from "../../../packages/internal/common/src/hash.ts";
import {
  bulkCloseProtocol,
  bulkProtocol,
} from "../../../packages/raft-server/src/network/peers/bulk-connection.ts";
import {
  acceptHandshake,
  type Handshake,
  linkProtocol,
  sendHandshake,
} from "../../../packages/raft-server/src/network/peers/handshake.ts";
import { snapshotProtocol } from "../../../packages/raft-server/src/network/snapshot-transfers.ts";
import { raftProtocol } from "../../../packages/raft-server/src/network/transport-peer-network.ts";
import {
  frameFlags,
  frameTypes,
  maxStreamWindowBytes,
  streamWindowBytes,
} from "../../../packages/rpc/src/frames/frame-format.ts";
import { rpcStreamCodes, type Service } from "../../../packages/rpc/src/index.ts";
import { compileService } from "../../../packages/rpc/src/service/compile-service.ts";
import { encodeText, type Format } from "../fixture.ts";
import { createConstants, createSample, defineSamples } from "../samples.ts";

/** Returns the wire name and the codecs of a service's method. */
function getMethod<Methods extends Service["methods"], Key extends keyof Methods>(
  service: Service<Methods>,
  key: Key,
) {
  const method = compileService("getMethod()", service, {}, undefined).find(
    (one) => one.key === key,
  );
  return { name: method?.name, ...method?.codecs } as { name: string } & Required<Methods[Key]>;
}

const reportMethod = getMethod(codeService, "schema");
const announceMethod = getMethod(codeService, "announce");
const releaseClaimMethod = getMethod(claimService, "release-claim");
const handlerTotalsMethod = getMethod(totalsService, "handler-totals");

const release = { version: 3, number: 7 };
const manifest = {
  version: 2,
  number: 7,
  tables: new Map([
    ["users", { indexes: [{ name: "email", fields: ["email"], isUnique: true }], ttlMs: Infinity }],
  ]),
  commands: new Map([["signUp", "0123456789abcdef"]]),
  jobs: new Map(),
  settings: new Map([["topic.events", { maxAgeMs: 1_000, maxBytes: Infinity }]]),
  maxHistoryBytes: 1_048_576,
};

const report = { ...release, id: 1, migratesFrom: 2, hasFailed: false, isReady: true };

const hello: Handshake = {
  kind: "hello",
  incarnation: 0xfedcba98,
  helloCount: 2,
  storageId: 2 ** 52 + 3,
  clusterId: 4,
  membersHash: 5,
  stateMachineHash: 6,
  firstStorageId: 7,
  bootstrapStorageId: 8,
  hasHistory: true,
};
const otherKinds = [
  "accept",
  "yield",
  "probe",
  "clusterIdMismatch",
  "stateMachineMismatch",
  "unconfirmed",
] as const;

/** Passes `input` to one side of a handshake, and returns what that side wrote. */
function exchange(input: Uint8Array, start: (stream: Stream) => void): Uint8Array {
  const unread = [input];
  const written: Uint8Array[] = [];
  const stream: Partial<Stream> = {
    ended: true,
    read: () => unread.shift() ?? null,
    write: (bytes) => written.push(bytes) > 0,
    end: () => undefined,
  };
  start(stream as Stream);
  stream.onReadable?.();
  return Buffer.concat(written);
}

const dial = (input: Uint8Array, message: Handshake, onResponse: (response: unknown) => void) =>
  exchange(input, (stream) => {
    const connection: Partial<Connection> = { openStream: () => stream };
    sendHandshake(connection as Connection, message, onResponse);
  });

const createHandshake = (message: Handshake) =>
  createSample(message, {
    encode: (value) => dial(new Uint8Array(0), value, () => undefined),
    decode(bytes) {
      let received: unknown;
      const keep = <T>(value: T): T => {
        received = value;
        return value;
      };
      if (message.kind === "hello" || message.kind === "probe")
        exchange(bytes, (stream) => acceptHandshake(stream, keep));
      else dial(bytes, hello, keep);
      return received;
    },
  });

const file = { id: "7-0123456789abcdef", size: 1, checksum: "ab".repeat(32) };

const rareStatus: Partial<NodeStatus> = { versionProblem: "Too old.", isBackupPerNode: true };

const memberReport: MemberReport = {
  time: {
    wallTime: 1_700_000_000_000,
    clusterTime: null,
    sentAt: 2.5,
    echo: 1,
    wantsReply: false,
  },
  hashes: { skips: 1, results: [[4, 9, 77]], digests: [[4, 9, 78]], hasMajority: true },
  settleMs: 3,
  release,
};

const caller = {
  name: "ada",
  cluster: "test",
  nodeId: null,
  role: "admin",
  serialNumber: "A0",
} as const;

export const memberMessages: Format = defineSamples({
  protocols: createConstants({
    linkProtocol,
    raftProtocol,
    snapshotProtocol,
    bulkProtocol,
    bulkCloseProtocol,
  }),
  "close codes": createConstants({ tooManyClientsCode, revokedCode, revokedWhileOpenCode }),
  "rpc frame types": createConstants(frameTypes),
  "rpc frame flags": createConstants(frameFlags),
  "rpc stream windows": createConstants({ streamWindowBytes, maxStreamWindowBytes }),
  "rpc stream codes": createConstants(rpcStreamCodes),
  "hash functions": createConstants({
    word: hashWord(1, 2),
    bytes: hashBytes(1, encodeText("a result")),
    text: hashText(1, "a rejection"),
  }),
  "handshake hello": createHandshake(hello),
  ...Object.fromEntries(
    otherKinds.map((kind) => [
      `handshake ${kind}`,
      createHandshake({ ...hello, kind, hasHistory: false, isRestoring: true }),
    ]),
  ),
  "handshake with versions": createHandshake({
    ...hello,
    kind: "versionMismatch",
    clusterVersion: 2,
    maxClusterVersion: 3,
  }),
  withdrawal: createSample(
    { session: 7, position: 2 },
    { encode: encodeWithdrawal, decode: decodeWithdrawal },
  ),
  [forwardMethod.name]: createConstants({
    response: [...prependCommit({ index: 9, term: 2 }, Uint8Array.of(1))],
  }),
  [versionMethod.name]: createSample(2, versionMethod.request),
  [holdMethod.name]: createSample(
    { ...file, node: 1, bytes: Uint8Array.of(1) },
    holdMethod.request,
  ),
  [`${holdMethod.name} response`]: createSample({ bytes: 1, isDurable: true }, holdMethod.response),
  [copyMethod.name]: createSample({ ...file, start: 0, end: 1 }, copyMethod.request),
  [`${holdMethod.name} response with a backlog`]: createSample(
    { bytes: 0, isDurable: false, backlogBytes: 9 },
    holdMethod.response,
  ),
  [`${copyMethod.name} in bulk`]: createSample(
    { ...file, start: 0, end: 1, isBulk: true },
    copyMethod.request,
  ),
  [packsMethod.name]: createSample<readonly string[]>([file.id], packsMethod.request),
  [`${packsMethod.name} list`]: createSample<PackList>([[file.id], [1]], packsMethod.response),
  [collectUploadsMethod.name]: createSample(
    { deletedCount: 1, youngCount: 2 },
    collectUploadsMethod.response,
  ),
  [`${collectUploadsMethod.name} request`]: createSample(false, collectUploadsMethod.request),
  [`${collectUploadsMethod.name} request that ignores the grace`]: createSample(
    true,
    collectUploadsMethod.request,
  ),
  [noRoomMethod.name]: createSample(null, noRoomMethod.message),
  [`${noRoomMethod.name} after a backlog`]: createSample(true, noRoomMethod.message),
  [claimOwnBackupMethod.name]: createSample(
    { history: 2, cluster: "test" },
    claimOwnBackupMethod.response,
  ),
  [`${statusMethod.name} with rare fields`]: createSample(
    rareStatus as NodeStatus,
    statusMethod.response,
  ),
  [holdsAllMethod.name]: createSample(9, holdsAllMethod.request),
  [claimsMethod.name]: createSample(["0123456789abcdef"], claimsMethod.response),
  "skip entry": createSample(
    { kind: "skip", index: 9 },
    { encode: ({ index }) => encodeSkip(index), decode: decodeEnvelope },
  ),
  [adminMethod.name]: createSample(
    { type: "replace", id: 1, newId: 4, address: "n4:7000" },
    adminMethod.request,
  ),
  "forwarded caller": createSample(caller, {
    encode: (peer) => encodeText(JSON.stringify(encodeForwarded(peer))),
    decode: (bytes) =>
      getForwardedCaller({
        metadata: JSON.parse(Buffer.from(bytes).toString()),
      } as never) as typeof caller,
  }),
  [leaderMethod.name]: createSample(
    { id: 1, term: 2, leaderId: 3, leaderAddress: "n3:7000" },
    leaderMethod.response,
  ),
  [serialNumbersMethod.name]: createSample(
    { own: "A1", caller: null },
    serialNumbersMethod.response,
  ),
  [barrierMethod.name]: createSample(Uint8Array.of(0), barrierMethod.request),
  [idleMethod.name]: createSample(true, idleMethod.response),
  [handoverMethod.name]: createSample(true, handoverMethod.response),
  [pauseMethod.name]: createSample(
    { term: 2, sequence: 1, durationMs: 6_000, commandIds: ["7:3"] },
    pauseMethod.request,
  ),
  [releaseMethod.name]: createSample(
    { ...release, id: 1, migratesFrom: 1, hasFailed: true },
    releaseMethod.response,
  ),
  [diskLowMethod.name]: createSample(true, diskLowMethod.message),
  [memberReportMethod.name]: createSample(memberReport, memberReportMethod.message),
  [`${memberReportMethod.name} with perNode`]: createSample<MemberReport>(
    { ...memberReport, isBackupPerNode: true },
    memberReportMethod.message,
  ),
  [reportMethod.name]: createSample(report, reportMethod.response),
  [announceMethod.name]: createSample([report, manifest, true] as const, announceMethod.request),
  [releaseClaimMethod.name]: createSample<[number, string]>(
    [7, "batch"],
    releaseClaimMethod.request,
  ),
  [inputLimitMethod.name]: createSample(1_048_576, inputLimitMethod.response),
  [handlerTotalsMethod.name]: createSample(
    [
      {
        kind: "query",
        name: "get",
        calls: 3,
        errors: 1,
        rejections: 0,
        durationMs: 1.5,
        buckets: [2, 1],
      },
    ],
    handlerTotalsMethod.response,
  ),
  [queryMethod.name]: createSample(
    {
      id: "batch",
      caller: "caller",
      time: 1_700_000_000_000,
      calls: [["add", 1.5, "key", undefined]],
      store: "ledger",
      release,
      consistency: "lease",
      isReserved: false,
      isSuspect: false,
    },
    queryMethod.request,
  ),
});
