import {
  getBackoffMs,
  getErrorCode,
  getErrorMessage,
  objectOrEmpty,
  onAbort,
  orAborted,
  sleep,
} from "@octopii/common";
import type { Scheduler, Timer } from "@octopii/interfaces";
import { OutageError, RequestGate, type RequestKind } from "./request-gate.ts";
import type { BackupDestination } from "./types.ts";

/** How long a request may make no progress. A slow transfer may take longer. */
const idleTimeoutMs = 60_000;
/** The delay doubles with each retry, so a request outlasts an outage of 12 seconds. */
const firstRetryDelayMs = 100;
const maxRetries = 7;
/** The errors of a file system that a retry does not cure. */
const lastingCode = /^E(ACCES|PERM|ROFS|NOSPC|DQUOT|NOTDIR|ISDIR|NOTSUP)$/;
/** One page of an S3 listing. Later batches are larger, because each reads a directory in full. */
const firstBatchNames = 1_000;
export const maxBatchNames = 32_000;
/** A listing lets the event loop run after this many names, which take a few milliseconds. */
const namesPerTurn = 1_000;
/** A transfer reports its progress after this much, which takes 2 s at 1 Mbit/s. */
const progressBytes = 256 * 1024;

/** A request has failed, and is not retried any more. This says nothing about the stored data. */
export class DestinationError extends Error {}

/** Whether a name is that of a file's or a snapshot's part, of which many are stored at once. */
export const isPart = (name: string): boolean => /^\d+\/(files|parts)\//.test(name);

type Request<Result> = (signal: AbortSignal, onProgress: () => void) => Promise<Result>;

/** Yields `bytes` in slices, and reports each one that the consumer has taken. */
export function* sliceWithProgress(
  bytes: Uint8Array,
  onProgress?: () => void,
  sliceBytes: number = progressBytes,
): Generator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += sliceBytes) {
    yield bytes.subarray(at, at + sliceBytes);
    onProgress?.();
  }
}

/**
 * Adds timeouts, retries and a {@link RequestGate} to a destination, and verifies that it enforces
 * conditions. Each operation rejects with a {@link DestinationError}, or with the reason of
 * `signal`.
 */
export function limitOperations(
  destination: BackupDestination,
  scheduler: Scheduler,
  signal: AbortSignal,
  onRetry?: (error: unknown) => void,
): BackupDestination {
  const context = { gate: new RequestGate(scheduler, signal), scheduler, signal, onRetry };
  const send = <Result>(kind: RequestKind, request: Request<Result>) =>
    sendWithRetries(kind, request, context);
  const getHead = () => send("log", (own) => destination.getHead(own));
  const putHead = (bytes: Uint8Array, version: string | null) =>
    send("log", (own) => destination.putHead(bytes, version, own));
  let enforcesConditions = false;
  return {
    put: (name, bytes) =>
      send(isPart(name) ? "bulk" : "log", (...request) => destination.put(name, bytes, ...request)),
    get: (name) => send("bulk", (...request) => destination.get(name, ...request)),
    delete: (name) => send("bulk", (own) => destination.delete(name, own)),
    async *list(folder, after) {
      // Each batch is a new listing, so that a retry continues after the last name.
      for (let last = after, size = firstBatchNames; ; size = maxBatchNames) {
        const names: string[] = [];
        await send("listing", async (own, onProgress) => {
          for await (const name of destination.list(folder, names.at(-1) ?? last, own)) {
            if (own.aborted || names.push(name) === size) break;
            onProgress();
            if (names.length % namesPerTurn === 0) await sleep(scheduler, 0, own);
          }
        });
        for (const [at, name] of names.entries()) {
          yield name;
          if ((at + 1) % namesPerTurn === 0) await sleep(scheduler, 0, signal);
        }
        if (names.length < size) return;
        last = names.at(-1);
      }
    },
    getHead,
    async putHead(bytes, expected) {
      let version = await putHead(bytes, expected);
      if (version === null) {
        // The write may have succeeded and lost its response, so that the retry conflicted with it.
        // No two heads have the same bytes, so finding these bytes means success.
        const head = await getHead();
        if (head === null || Buffer.compare(head.bytes, bytes) !== 0) return null;
        version = head.version;
      }
      // Some servers ignore the condition of a write, so two clusters could both own the head. Test
      // that once, with two conditions that must fail: no head, and a wrong version. The test is
      // harmless, because a server that accepts one only stores the same bytes again.
      for (const wrong of enforcesConditions ? [] : [null, '"0"'])
        if ((await putHead(bytes, wrong)) !== null)
          throw new DestinationError(
            "it ignores the condition of a write (If-Match or If-None-Match), so two clusters could overwrite each other. Use storage that supports conditional writes",
          );
      enforcesConditions = true;
      return version;
    },
  };
}

const isReset = (error: unknown): boolean =>
  /^(ECONNRESET|EPIPE)$/.test(String(getErrorCode(objectOrEmpty(error).cause ?? error)));

interface SendContext {
  readonly gate: RequestGate;
  readonly scheduler: Scheduler;
  readonly signal: AbortSignal;
  readonly onRetry: ((error: unknown) => void) | undefined;
}

async function sendWithRetries<Result>(
  kind: RequestKind,
  request: Request<Result>,
  context: SendContext,
): Promise<Result> {
  const { gate, scheduler, signal, onRetry } = context;
  for (let retries = 0; ; retries++) {
    const attempt = new AbortController();
    try {
      return await gate.run(kind, () => sendOnce(request, attempt, context));
    } catch (error) {
      signal.throwIfAborted();
      const cause = error instanceof OutageError ? error.cause : error;
      if (cause instanceof DestinationError) throw cause;
      // A timeout takes so long that only a first attempt is retried after one.
      if (
        error instanceof OutageError ||
        retries >= (attempt.signal.aborted ? 1 : maxRetries) ||
        lastingCode.test(String(getErrorCode(cause)))
      )
        throw new DestinationError(getErrorMessage(cause), { cause });
      // A healthy server closes idle connections, and MinIO also one on which it has refused a
      // write. The next request on it fails, which must not count as the cause of a delay.
      if (retries === 0 && isReset(cause)) continue;
      onRetry?.(cause);
    }
    await sleep(scheduler, getBackoffMs(retries, firstRetryDelayMs), signal);
  }
}

/** Aborts `attempt` if the request makes no progress. */
async function sendOnce<Result>(
  request: Request<Result>,
  attempt: AbortController,
  { scheduler, signal }: SendContext,
): Promise<Result> {
  signal.throwIfAborted();
  let timer: Timer | null = null;
  const onProgress = (): void => {
    timer?.cancel();
    // An abandoned request may still report progress. `timer` is null by then, and stays so.
    timer &&= startTimer();
  };
  const startTimer = () =>
    scheduler.setTimer(idleTimeoutMs, () =>
      attempt.abort(new Error(`it has not responded for ${idleTimeoutMs} ms`)),
    );
  timer = startTimer();
  const stopListening = onAbort(signal, (reason) => attempt.abort(reason));
  try {
    return await orAborted(request(attempt.signal, onProgress), attempt.signal);
  } finally {
    timer.cancel();
    timer = null;
    stopListening();
  }
}
