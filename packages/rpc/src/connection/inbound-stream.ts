import { openMessages } from "@octopii/common";
import { isSizeError } from "../codecs/size-error.ts";
import { isRpcError, RpcError } from "../errors.ts";
import { headerBytes, noBytes } from "../frames/frame-format.ts";
import type { StreamRoute } from "../router.ts";
import { Duplex } from "../streaming/duplex.ts";
import { largeMessageBytes } from "../streaming/message-sender.ts";
import type { PullQueue } from "../streaming/pull-queue.ts";
import type { FrameStream } from "./frame-stream.ts";
import { InvalidResponseError } from "./handler-failure.ts";
import type { InboundCall } from "./inbound-call.ts";
import { createMemoryRejection } from "./rejection.ts";
import type { StreamMemory } from "./stream-memory.ts";

/** Up to this many calls keep too little unreturned credit to matter to an `UploadBudget`. */
const maxUncrowdedCalls = 8;

/** Runs the handler of a streaming call. The call's response or error follows its last message. */
export function runStreamHandler(
  call: InboundCall,
  route: StreamRoute,
  frames: FrameStream,
  memory: StreamMemory,
  pulls: PullQueue,
): void {
  const { owner, method } = call;
  const { config, counters } = owner.endpoint;
  const createTooLargeError = (): RpcError =>
    new RpcError(
      "RESOURCE_EXHAUSTED",
      `A response of "${method}" is too large (maxFrameBytes is ${config.maxFrameBytes}). Split it, or raise the limit on both ends.`,
    );
  const duplex = new Duplex(
    {
      callId: call.callId,
      uploads: null,
      maxMessageBytes: config.maxFrameBytes,
      frames,
      pulls,
      server: {
        hold: (bytes) => memory.addPayload(bytes),
        isCrowded: () => counters.runningHandlers > maxUncrowdedCalls,
      },
      admit: (bytes, isExpected) => {
        if (headerBytes + bytes > config.maxFrameBytes) throw createTooLargeError();
        // Without memory, a small message is still sent, but `false` pauses the handler until it is
        // written.
        if (bytes < largeMessageBytes) return owner.hasMemory();
        if (owner.mayQueueMessage(isExpected)) return true;
        const { status, message } = createMemoryRejection(config);
        throw new RpcError(status, message);
      },
      createEncodeError: (reason, cause) => {
        if (isSizeError(cause)) return createTooLargeError();
        if (cause instanceof InvalidResponseError) return cause;
        return new TypeError(`Failed to encode a response of "${method}": ${reason}.`, { cause });
      },
      onUndecodable: (cause) => {
        // The outcome is unknown, because the handler is already running.
        const error = isRpcError(cause)
          ? new RpcError(cause.status, cause.message, { cause, details: cause.details ?? {} })
          : new RpcError("INVALID_ARGUMENT", `Failed to decode a request of "${method}".`, {
              cause,
            });
        owner.fail(call, error);
        return error;
      },
    },
    route.method.response,
    route.method.request,
  );
  call.duplex = duplex;
  call.cancelOnClose = route.method.cancelOnClose;
  call.run(async (_payload, context) => {
    try {
      const responses = route.handler(duplex.receiver, context);
      await duplex.sender.run(openMessages(method, responses));
      return noBytes;
    } catch (cause) {
      // If an interceptor threw, the handler may still wait, and only its signal can end that.
      call.abortSignal(new RpcError("CANCELLED", `The call of "${method}" has failed.`, { cause }));
      throw cause;
    } finally {
      const error = new RpcError("CANCELLED", `The handler of "${method}" has already returned.`);
      duplex.receiver.discard({ error });
    }
  }, noBytes);
}
