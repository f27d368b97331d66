import { linkSignals } from "@octopii/common";
import type { Channel } from "@octopii/rpc/channel";
import type { ProcessHold } from "@octopii/system";
import { createFiles, type FileBackend } from "../protocol/create-files.ts";
import { fileCallMethod, type OpenRequest, openFileMethod } from "../protocol/file-methods.ts";
import { maxCallTimeoutMs } from "../protocol/retry.ts";
import { createOpenTimeoutError } from "../types/errors.ts";
import type { Files } from "../types/files.ts";
import type { ClientContext } from "./client-context.ts";
import { ClientPutter } from "./client-putter.ts";

/**
 * Sends each call to one node, which runs it. The channel repeats a delete only if it is known to
 * have had no effect, because a second node would take it for a new call.
 */
export function createClientFiles(channel: Channel, context: ClientContext): Files {
  const { requestTimeoutMs, scheduler, hold } = context;
  const putter = new ClientPutter(channel, context);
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
  const backend: FileBackend = {
    call: ({ timeoutMs = requestTimeoutMs, ...call }, signal) =>
      hold.during(
        channel.call(fileCallMethod, call, {
          timeoutMs: Math.min(timeoutMs, maxCallTimeoutMs),
          idempotent: call.type !== "delete",
          ...(signal && { signal }),
        }),
      ),
    open(request, signal) {
      const { id, timeoutMs = requestTimeoutMs } = request;
      // The channel gives up on an outage after `requestTimeoutMs`, and its error has the cause.
      const needsTimer = id === undefined && timeoutMs < requestTimeoutMs;
      const messages = needsTimer ? openWithin(timeoutMs, request, signal) : open(request, signal);
      return holdWhileReading(hold, messages);
    },
    put: (name, source, options) => hold.during(putter.put(name, source, options)),
  };
  return createFiles(backend, scheduler);
}

/** Like the body of a `fetch()`, a download that is not being read lets the process exit. */
async function* holdWhileReading<Message>(
  hold: ProcessHold,
  messages: AsyncIterable<Message>,
): AsyncGenerator<Message, void, void> {
  hold.begin();
  try {
    for await (const message of messages) {
      hold.end();
      try {
        yield message;
      } finally {
        hold.begin();
      }
    }
  } finally {
    hold.end();
  }
}
