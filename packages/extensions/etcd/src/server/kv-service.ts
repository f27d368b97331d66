import { sleep } from "@octopii/common";
import { isStoreError } from "@octopii/store";
import type { Backend } from "../module/backend.js";
import { hasFilters } from "../module/ranges.js";
import type {
  DeleteRangeRequest,
  DeleteRangeResponse,
  RangeRequest,
  RequestOp,
  ResponseOp,
  TxnRequest,
} from "../module/types.js";
import { isReadOnly } from "../module/validate-txn.js";
import { createEtcdError, createUnimplementedError } from "./errors.js";
import type { CallHost } from "./server-call.js";
import type { Call, Method, ServiceContext, StreamCall, UnaryCall } from "./service.js";

const cleaningPollMs = 50;

interface CompactionRequest {
  readonly revision: number;
  readonly physical?: boolean;
}

export function createKvService({ backend }: ServiceContext, host: CallHost): Method[] {
  const run = async (operation: RequestOp, { signal }: Call): Promise<ResponseOp> =>
    (await backend.txn({ success: [operation] }, { signal })).responses[0] as ResponseOp;
  return [
    {
      path: "/etcdserverpb.KV/Range",
      gateway: ["kv/range"],
      requestType: "RangeRequest",
      responseType: "RangeResponse",
      access: "read",
      unary: (request: RangeRequest, call) => readRange(backend, request, call),
    },
    {
      path: "/etcdserverpb.KV/RangeStream",
      gateway: [],
      requestType: "RangeRequest",
      responseType: "RangeStreamResponse",
      access: "read",
      serverStream: (request: RangeRequest, call) => streamRange(backend, host, request, call),
    },
    {
      path: "/etcdserverpb.KV/Put",
      gateway: ["kv/put"],
      requestType: "PutRequest",
      responseType: "PutResponse",
      access: "write",
      unary: async (requestPut, call) => (await run({ requestPut }, call)).responsePut as object,
    },
    {
      path: "/etcdserverpb.KV/DeleteRange",
      gateway: ["kv/deleterange"],
      requestType: "DeleteRangeRequest",
      responseType: "DeleteRangeResponse",
      access: "write",
      unary: (request: DeleteRangeRequest, call) => deleteRange(backend, request, call),
    },
    {
      path: "/etcdserverpb.KV/Txn",
      gateway: ["kv/txn"],
      requestType: "TxnRequest",
      responseType: "TxnResponse",
      access: "read",
      unary(request: TxnRequest, call) {
        if (!isReadOnly(request)) call.authorize("write");
        validateSorts(request);
        return backend.txn(request, { signal: call.signal });
      },
    },
    {
      path: "/etcdserverpb.KV/Compact",
      gateway: ["kv/compaction"],
      requestType: "CompactionRequest",
      responseType: "HeaderResponse",
      access: "write",
      unary: (request: CompactionRequest, call) => compact(backend, host, request, call),
    },
  ];
}

/**
 * Deletes a range. If its previous values are too large for one command, it deletes the range
 * without them, and then reads them from the previous revision.
 */
async function deleteRange(backend: Backend, request: DeleteRangeRequest, call: UnaryCall) {
  const { prevKv, ...range } = request;
  const options = { signal: call.signal };
  const run = async (requestDeleteRange: DeleteRangeRequest) => {
    const { responses } = await backend.txn({ success: [{ requestDeleteRange }] }, options);
    return responses[0]?.responseDeleteRange as DeleteRangeResponse;
  };
  try {
    return await run(request);
  } catch (error) {
    const isTooLarge = isStoreError(error, "OCTOPII_TOO_LARGE") && error.outcome === "failed";
    if (!prevKv || !isTooLarge) throw error;
  }
  const { revision, deleted } = await run(range);
  if (deleted === 0) return { revision };
  try {
    for await (const { kvs } of backend.range({ ...range, revision: revision - 1 }, options))
      if (kvs.length > 0) await call.addPart({ prevKvs: kvs });
  } catch {
    // The deletion has committed, and clients take other errors to mean that nothing changed.
    throw createEtcdError("TIMEOUT");
  }
  return { revision, deleted };
}

/** Rejects unknown sort options. The decoder returns known ones as names, others as numbers. */
function validateSort({ sortOrder, sortTarget }: RangeRequest): void {
  if (typeof sortOrder === "number" || typeof sortTarget === "number")
    throw createEtcdError("INVALID_SORT");
}

/** Applies {@link validateSort} to each range of a transaction and of those nested in it. */
function validateSorts({ success = [], failure = [] }: TxnRequest): void {
  for (const { requestRange, requestTxn } of [...success, ...failure]) {
    if (requestRange !== undefined) validateSort(requestRange);
    if (requestTxn !== undefined) validateSorts(requestTxn);
  }
}

async function readRange(backend: Backend, request: RangeRequest, call: UnaryCall) {
  validateSort(request);
  let isSplit = false;
  for await (const { kvs, end, heldBytes = 0 } of backend.range(request, { signal: call.signal })) {
    if (end !== undefined && !isSplit) return { ...end, kvs };
    call.hold(heldBytes);
    isSplit ||= kvs.length > 0;
    if (kvs.length > 0) await call.addPart({ kvs });
    if (end !== undefined) return end;
  }
  throw new Error("A range has no last part.");
}

async function streamRange(
  backend: Backend,
  host: CallHost,
  request: RangeRequest,
  call: StreamCall,
): Promise<void> {
  validateSort(request);
  const { sortOrder, sortTarget = "KEY" } = request;
  if (sortOrder === "DESCEND" || (sortOrder === "ASCEND" && sortTarget !== "KEY"))
    throw createUnimplementedError("RangeStream with a custom sort order");
  if (hasFilters(request)) throw createUnimplementedError("RangeStream with revision filters");
  for await (const { kvs, end, heldBytes = 0 } of backend.range(request, { signal: call.signal })) {
    call.hold(heldBytes);
    const header = end && host.createHeader(end.revision);
    if (end || kvs.length > 0) await call.send({ rangeResponse: { ...end, header, kvs } });
  }
}

async function compact(
  backend: Backend,
  host: CallHost,
  request: CompactionRequest,
  call: UnaryCall,
) {
  const { signal } = call;
  call.authorize("write", { revision: request.revision });
  let state = await backend.compact(request.revision, { signal });
  while (request.physical && !state.isClean) {
    await sleep(host.scheduler, cleaningPollMs, signal);
    // The compaction has already committed. Report any failure as a timeout, because clients
    // take other errors to mean that nothing changed.
    state = await backend.readRevisions({ signal }).catch(() => {
      throw createEtcdError("TIMEOUT");
    });
  }
  return state;
}
