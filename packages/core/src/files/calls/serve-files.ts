import { objectOrEmpty } from "@octopii/common";
import type { Scheduler, Timer } from "@octopii/interfaces";
import type { RpcContext } from "@octopii/rpc";
import { createFiles, type FileBackend } from "../../protocol/create-files.ts";
import { toRpcError } from "../../protocol/error-mapping.ts";
import type { FileRecord } from "../../protocol/file-entry.ts";
import {
  type CopyRequest,
  claimsMethod,
  copyMethod,
  type FileCall,
  fileCallMethod,
  freeEach,
  type HandOver,
  holdMethod,
  holdsAllMethod,
  missingFilesMethod,
  type OpenRequest,
  openFileMethod,
  type PackList,
  type PutReply,
  type PutRequest,
  packsMethod,
  putFileMethod,
} from "../../protocol/file-methods.ts";
import { refPrefix, uploadName } from "../../protocol/file-ref.ts";
import { wrapHandler } from "../../protocol/wrap-handler.ts";
import { CoreError, closedNodeError } from "../../types/errors.ts";
import type { Files, PutOptions, PutProgress } from "../../types/files.ts";
import type { NodeOperation } from "../../types/operation.ts";
import type { FileParts } from "./file-parts.ts";
import { FilePutter } from "./file-putter.ts";
import { NodeFiles } from "./node-files.ts";

const minPulseMs = 10;
const maxPulseMs = 60_000;

const operations = { stat: "readFile", list: "listFiles", delete: "deleteFile" } as const;

/**
 * Registers the handlers of the calls on files that clients and other members make.
 * @returns The backend for the calls of this node's own process.
 */
export function serveFiles(node: FileParts): FileBackend {
  const { config, router, calls, files: keeper } = node;
  const putter = new FilePutter(node);
  const backend = new NodeFiles(node, putter, true);
  const files = createFiles(backend, node.scheduler);
  function permit({ peer }: RpcContext, operation: NodeOperation, name: unknown): void {
    if (typeof name !== "string") throw createMalformedError();
    calls.checkPermission(peer, operation, name);
  }
  async function call(request: FileCall, { timeoutMs, signal }: PutOptions, context: RpcContext) {
    if (!Object.hasOwn(operations, objectOrEmpty(request).type as string))
      throw createMalformedError();
    const { type, name, ...rest } = request;
    permit(context, operations[type], name);
    const options = { ...rest, timeoutMs, signal } as PutOptions;
    return type === "list" ? files.list({ ...options, prefix: name }) : files[type](name, options);
  }
  router.handle(fileCallMethod, wrapHandler(call));
  router.handleStream<OpenRequest, FileRecord | Uint8Array | HandOver>(
    openFileMethod,
    (requests, context) =>
      respond(requests, async function* (request: OpenRequest) {
        permit(context, "readFile", request.name);
        const { start, end = start } = request;
        if (![start, end].every(Number.isSafeInteger) || start < 0) throw createMalformedError();
        yield* keeper.sender.send(backend.open(request, context.signal), context.signal);
      }),
  );
  router.handleStream(putFileMethod, (requests, context) =>
    respond(requests, (request, rest) => {
      const { name } = request as PutRequest;
      permit(context, "putFile", name === uploadName ? refPrefix : name);
      // The client starts to use up its stream at the first reply, so a refusal must precede that.
      if (!calls.isAccepting) throw closedNodeError();
      const call = { files, scheduler: node.scheduler, signal: context.signal };
      return put(call, request as PutRequest, freeEach(rest as AsyncIterable<Uint8Array>));
    }),
  );
  router.handleStream<CopyRequest, Uint8Array | HandOver>(copyMethod, (requests, { signal }) =>
    respond(requests, (request) => keeper.sender.send(keeper.reader.readOwn(request), signal)),
  );
  router.handleStream<readonly string[], PackList | Uint8Array | HandOver>(
    packsMethod,
    (requests, { signal }) =>
      respond(requests, (ids) => keeper.sender.send(keeper.packFetcher.readPacks(ids), signal)),
  );
  router.handle(holdMethod, (request) => keeper.fetcher.hold(request).catch(throwRpcError));
  router.handle(holdsAllMethod, (index) => keeper.holdsAll(config.id, index, { timeoutMs: 0 }));
  router.handle(
    missingFilesMethod,
    wrapHandler(async (_request, _limits, context) => {
      permit(context, "listFiles", "");
      return keeper.listMissing(1_000);
    }),
  );
  router.handle(claimsMethod, () => [...keeper.claims]);
  return new NodeFiles(node, putter, false);
}

/** Passes a stream's first request and the remaining ones to `handle`, and converts its errors. */
async function* respond<Request, Response>(
  requests: AsyncIterable<Request>,
  handle: (first: Request, rest: AsyncIterable<Request>) => AsyncIterable<Response>,
): AsyncGenerator<Response, void, void> {
  const iterator = requests[Symbol.asyncIterator]();
  try {
    const first = await iterator.next();
    if (first.done || !first.value) throw createMalformedError();
    // Without `return`, a put that closes its source does not cancel the call with it.
    const next = (): Promise<IteratorResult<Request>> => iterator.next();
    yield* handle(first.value, { [Symbol.asyncIterator]: () => ({ next }) });
  } catch (error) {
    throwRpcError(error);
  }
}

/** Yields the latest reply of each kind, so that a slow client queues none, then the result. */
async function* put(
  { files, scheduler, signal }: { files: Files; scheduler: Scheduler; signal: AbortSignal },
  { name, replace = false, timeoutMs, wantsProgress, pulseMs, isQuiet }: PutRequest,
  source: AsyncIterable<Uint8Array>,
): AsyncGenerator<PutReply, void, void> {
  const latest = new Map<number | "pulse", PutReply>();
  let wake = (): void => undefined;
  let isSettled = false;
  let timer: Timer | undefined;
  const pulse = (isDue: boolean): void => {
    const delayMs = Math.min(Math.max(pulseMs as number, minPulseMs), maxPulseMs);
    timer = scheduler.setTimer(delayMs, () => pulse(true));
    if (isDue) latest.set("pulse", { type: "pulse" });
    wake();
  };
  const onProgress = (progress: PutProgress): void => {
    latest.set(progress.member, progress);
    wake();
  };
  const onSettled = (): void => {
    isSettled = true;
    timer?.cancel();
    wake();
  };
  const options = { timeoutMs, signal, ...(wantsProgress && !isQuiet && { onProgress }) };
  const result =
    name === uploadName
      ? files.upload(source, options as PutOptions).then((ref) => ({ name: ref }))
      : files.put(name, source, { ...options, replace } as PutOptions);
  if (Number.isFinite(pulseMs)) pulse(wantsProgress === true);
  result.then(onSettled, onSettled);
  while (!isSettled || latest.size > 0) {
    if (latest.size === 0) await new Promise<void>((resolve) => (wake = resolve));
    for (const [kind, reply] of latest) {
      latest.delete(kind);
      yield reply;
    }
  }
  yield await result;
}

function throwRpcError(error: unknown): never {
  throw toRpcError(error);
}

const createMalformedError = (): CoreError =>
  new CoreError("OCTOPII_INVALID_INPUT", "The request is malformed. Use client.files.");
