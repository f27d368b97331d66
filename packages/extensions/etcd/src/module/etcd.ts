import { checkArgument, checkOptions, integer, isObject, rule } from "@octopii/common";
import {
  type CommandContext,
  defineModule,
  isRejection,
  type ModuleDefinition,
  type QueryContext,
  StoreError,
} from "@octopii/store";
import { clean, compact, compactOnSchedule, readRevisions, recordElection } from "./compaction.js";
import { History } from "./history.js";
import {
  expireLease,
  grantLease,
  keepLeaseAlive,
  listLeases,
  readLease,
  revokeLease,
} from "./leases.js";
import { type RangeStep, runRangeStep } from "./ranges.js";
import { getSchema } from "./schemas.js";
import { getTable, tables } from "./tables.js";
import { runTxn } from "./transaction.js";
import type {
  Bytes,
  DeleteRangeRequest,
  DeleteRangeResponse,
  EtcdOptions,
  EventsRequest,
  KeyValue,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  RequestOp,
  TxnRequest,
  TxnResponse,
} from "./types.js";

/** The part of a handler's context that reads keys. */
export type ReadContext = Pick<QueryContext<unknown>, "db" | "now" | "reject">;
/** The part of a command's context that writes keys. */
export type WriteContext = ReadContext & Pick<CommandContext, "random">;

/**
 * The module for a store's `include`. Its methods use the keys inside the application's own
 * handlers. Each call that changes keys is one etcd revision, and commits with the command.
 *
 * A rejection with an `EtcdRejectionCode` fails the handler even if it catches it, because a part
 * of the transaction may have been written.
 */
export interface Etcd
  extends ModuleDefinition<{ tables: object; commands: object; queries: object; jobs: object }> {
  /** Returns the current version of a key, or undefined if it does not exist. */
  get(context: ReadContext, key: Bytes): KeyValue | undefined;
  /** Reads at most `maxTxnKeys` keys, at the current or an earlier revision. */
  range(context: ReadContext, request: RangeRequest): RangeResponse;
  /** Writes one key. */
  put(context: WriteContext, request: PutRequest): PutResponse;
  /** Deletes at most `maxTxnKeys` keys. The revision does not change if no key matches. */
  deleteRange(context: WriteContext, request: DeleteRangeRequest): DeleteRangeResponse;
  /** Runs the comparisons, and then one branch of the request. */
  txn(context: WriteContext, request: TxnRequest): TxnResponse;
}

const aContext = rule(
  "the context of a handler whose store includes etcd()",
  (value) => isObject(value) && isObject(value.db) && "etcd.keys" in value.db,
);

/**
 * Defines etcd's keys, history and leases as a module. Its tables and handlers start with `etcd.`.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT`.
 */
export function etcd(options: EtcdOptions = {}): Etcd {
  checkOptions("etcd()", options, {
    maxTxnKeys: integer(1),
    maxTxnOps: integer(1, 4_096),
    retentionMs: integer(1_000),
  });
  const { maxTxnKeys = 10_000, maxTxnOps = 128, retentionMs } = options;
  const input = getSchema("txn");
  const transaction = {
    input,
    run: (context: QueryContext, request: TxnRequest) =>
      runTxn(context, request, maxTxnKeys, maxTxnOps),
  };
  function txn(context: ReadContext, request: TxnRequest): TxnResponse {
    checkArgument("etcd", "context", context, aContext);
    const { issues } = input["~standard"].validate(request) as { issues?: { message: string }[] };
    if (issues)
      throw new StoreError(
        "OCTOPII_INVALID_INPUT",
        `etcd got invalid input: ${issues[0]?.message}`,
      );
    try {
      return transaction.run(context as QueryContext, request);
    } catch (error) {
      // Mark the whole handler as rejected, so that the transaction's partial writes are rolled
      // back even if the application catches the error.
      const message = isObject(error) ? error.message : undefined;
      context.reject(isRejection(error) ? error.code : "REQUEST_TOO_LARGE", message);
      throw error;
    }
  }
  const run = (context: ReadContext, operation: RequestOp) =>
    txn(context, { success: [operation] }).responses[0];
  const range = (context: ReadContext, requestRange: RangeRequest) =>
    run(context, { requestRange })?.responseRange as RangeResponse;
  return {
    ...(defineHandlers(transaction, retentionMs) as Etcd),
    txn,
    range,
    get: (context, key) => range(context, { key }).kvs[0],
    put: (context, requestPut) => run(context, { requestPut })?.responsePut as PutResponse,
    deleteRange: (context, requestDeleteRange) =>
      run(context, { requestDeleteRange })?.responseDeleteRange as DeleteRangeResponse,
  };
}

function defineHandlers(transaction: object, retentionMs: number | undefined): object {
  const [leaseId, nothing] = [getSchema("leaseId"), getSchema("nothing")];
  const access = "internal";
  const forTimers = { access, protectsTimers: true };
  // Deleting a key first adds rows to the history, and only a compaction frees the space. Both must
  // work when the store is over its quota, or it could never get below the quota again.
  const ignoresQuota = true;
  const onSchedule = (context: CommandContext) => compactOnSchedule(context, retentionMs);
  return defineModule({
    tables,
    commands: {
      "etcd.txn": transaction,
      "etcd.deleteTxn": { ...transaction, input: getSchema("deleteTxn"), ignoresQuota },
      "etcd.compact": { input: getSchema("revision"), run: compact, access, ignoresQuota },
      "etcd.grantLease": { input: getSchema("grant"), run: grantLease },
      "etcd.keepLeaseAlive": { input: leaseId, run: keepLeaseAlive },
      "etcd.revokeLease": { input: leaseId, run: revokeLease, ignoresQuota },
      "etcd.expireLease": { input: leaseId, run: expireLease, ...forTimers, ignoresQuota },
      "etcd.setClientUrl": { input: getSchema("clientUrl"), run: setClientUrl, access },
      "etcd.clean": { input: nothing, run: clean, ...forTimers },
      "etcd.compactOnSchedule": { input: nothing, run: onSchedule, ...forTimers, ignoresQuota },
    },
    queries: {
      "etcd.readTxn": transaction,
      "etcd.rangeStep": {
        input: getSchema("rangeStep"),
        run: (context: QueryContext, step: RangeStep) => runRangeStep(new History(context), step),
      },
      "etcd.events": {
        input: getSchema("events"),
        run: (context: QueryContext, request: EventsRequest) =>
          new History(context).readEvents(request),
      },
      "etcd.clientUrls": listClientUrls,
      "etcd.revisions": readRevisions,
      "etcd.readLease": { input: getSchema("readLease"), run: readLease },
      "etcd.listLeases": { input: getSchema("optionalLeaseId"), run: listLeases },
    },
    onElected(context: CommandContext) {
      recordElection(context);
      onSchedule(context);
    },
  } as object);
}

type ClientUrls = [nodeId: number, url: string][];

/**
 * Returns the URL at which each node last served the etcd API. MemberList reports these, and some
 * clients replace their endpoints with them.
 */
const listClientUrls = (context: QueryContext): ClientUrls =>
  getTable<ClientUrls, string>(context, "state").get("clientUrls") ?? [];

function setClientUrl(
  context: CommandContext,
  { nodeId, url }: { readonly nodeId: number; readonly url: string },
): void {
  const urls = new Map(listClientUrls(context)).set(nodeId, url);
  getTable<ClientUrls, string>(context, "state").set("clientUrls", [...urls]);
}
