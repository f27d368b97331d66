import { linkSignals } from "@octopii/common";
import type { CallTarget } from "@octopii/rpc";
import type { ChannelCallOptions } from "@octopii/rpc/channel";
import { createFiles } from "../protocol/create-files.js";
import {
  fileCallMethod,
  type OpenRequest,
  openFileMethod,
  type PutRequest,
  putFileMethod,
  splitBytes,
} from "../protocol/file-methods.js";
import { maxCallTimeoutMs, withOutcome } from "../protocol/retry.js";
import { CoreError, createOpenTimeoutError } from "../types/errors.js";
import type { Files } from "../types/files.js";
import type { ClientContext } from "./client-context.js";

/**
 * Sends each call to one node, which runs it. The channel repeats a put or a delete only if it is
 * known to have had no effect, because a second node would take it for a new call.
 */
export function createClientFiles(
  channel: CallTarget<ChannelCallOptions>,
  { requestTimeoutMs, scheduler }: ClientContext,
): Files {
  const open = (request: OpenRequest, signal: AbortSignal) =>
    channel.stream(openFileMethod, [{ timeoutMs: requestTimeoutMs, ...request }], {
      idempotent: true,
      signal,
    });
  /** A deadline of the stream would also limit the transfer, so a timer limits only its start. */
  async function* openWithin(timeoutMs: number, request: OpenRequest, signal: AbortSignal) {
    const stop = new AbortController();
    const unlink = linkSignals(stop, signal);
    const timer = scheduler.setTimer(timeoutMs, () => stop.abort());
    try {
      for await (const message of open(request, stop.signal)) {
        timer.cancel();
        yield message;
      }
    } catch (error) {
      if (signal.aborted || !stop.signal.aborted) throw error;
      throw createOpenTimeoutError(request.name);
    } finally {
      timer.cancel();
      unlink();
    }
  }
  return createFiles({
    call: ({ timeoutMs = requestTimeoutMs, ...call }, signal) =>
      channel.call(fileCallMethod, call, {
        timeoutMs: Math.min(timeoutMs, maxCallTimeoutMs),
        idempotent: call.type !== "delete",
        ...(signal && { signal }),
      }),
    open(request, signal) {
      const { id, timeoutMs = requestTimeoutMs } = request;
      // The channel gives up on an outage after `requestTimeoutMs`, and its error has the cause.
      const needsTimer = id === undefined && timeoutMs < requestTimeoutMs;
      return needsTimer ? openWithin(timeoutMs, request, signal) : open(request, signal);
    },
    async put(name, source, { signal, onProgress, replace, timeoutMs = requestTimeoutMs }) {
      const request = { name, replace, timeoutMs, wantsProgress: onProgress !== undefined };
      const read: SourceState = { errors: [], isUnfinished: !ArrayBuffer.isView(source) };
      // The channel can send an array again, on another node.
      const messages = ArrayBuffer.isView(source)
        ? [request, ...splitBytes(source)]
        : prependRequest(request, source, read);
      try {
        for await (const reply of channel.stream(putFileMethod, messages, signal && { signal })) {
          if ("checksum" in reply) return reply;
          onProgress?.(reply);
        }
      } catch (error) {
        // RPC wraps the source's error, and cannot know that a put without its end has no effect.
        if (read.errors.length > 0) throw read.errors[0];
        throw read.isUnfinished ? withOutcome(error, "failed") : error;
      }
      const message = "The node ended the put without a result. Check the file with stat().";
      throw new CoreError("OCTOPII_INTERNAL", message, { outcome: "unknown" });
    },
  });
}

interface SourceState {
  readonly errors: unknown[];
  isUnfinished: boolean;
}

async function* prependRequest(
  request: PutRequest,
  source: AsyncIterable<Uint8Array>,
  state: SourceState,
): AsyncGenerator<PutRequest | Uint8Array, void, void> {
  yield request;
  try {
    for await (const chunk of source) yield* splitBytes(chunk);
    state.isUnfinished = false;
  } catch (error) {
    state.errors.push(error);
    throw error;
  }
}
