import { types } from "node:util";
import { copyBytes, copyError, describeCause, takeMessages } from "@octopii/common";
import {
  bytesCodec,
  type CallTarget,
  isRpcError,
  type Method,
  type CallOptions as RpcCallOptions,
  RpcError,
} from "@octopii/rpc";
import {
  isClusterError,
  isRetryable,
  renameRpcLimits,
  toCallerError,
} from "../protocol/error-mapping.ts";
import { openOnFirstRead } from "../protocol/open-on-first-read.ts";
import { type AttemptLimits, type RetryContext, RetryState } from "../protocol/retry.ts";
import type { CallOptions } from "../types/call-options.ts";
import { CoreError, isCoreError } from "../types/errors.ts";
import { checkEach } from "./check-each.ts";

type MemberCallOptions = RpcCallOptions & {
  readonly idempotent?: boolean;
  readonly retry?: boolean;
};

/**
 * Creates the target of a service's client on one member. Each call waits, until its deadline, for
 * a connection and for the member to know this node. Only an idempotent handler may run twice.
 * @param requireClient - Throws `UNAVAILABLE` while there is no connection.
 * @param checkMember - Throws `UNAVAILABLE` unless the target is a member.
 */
export function createMemberTarget(
  requireClient: () => CallTarget,
  checkMember: () => void,
  createRetryContext: (options: CallOptions) => RetryContext,
): CallTarget<MemberCallOptions> {
  async function run<Value>(
    { timeoutMs, signal, metadata, retry, idempotent = false }: MemberCallOptions,
    canResend: boolean,
    send: (client: CallTarget, options: RpcCallOptions) => Promise<Value>,
  ): Promise<Value> {
    const attempts = createRetryContext({
      ...(timeoutMs !== undefined && { timeoutMs: Math.max(0, timeoutMs) }),
      ...(signal && { signal }),
      ...(retry !== undefined && { retry }),
    });
    const state = new RetryState(idempotent);
    const attempt = async (limits: AttemptLimits) => {
      checkMember();
      const client = requireClient();
      try {
        return { value: await send(client, { ...limits, ...(metadata && { metadata }) }) };
      } catch (cause) {
        const error = toMemberError(cause);
        const isSafe = canResend && (idempotent || isUnknownCaller(cause));
        if (isSafe && isRetryable(error, idempotent)) throw error;
        // Return the error instead of throwing it. The caller must receive the handler's own
        // `RpcError`, which the retry loop would convert to a `CoreError`.
        return { error };
      }
    };
    const result = await attempts.run(attempt, state);
    if ("error" in result) throw state.mayHaveRun ? withUnknownOutcome(result.error) : result.error;
    return result.value;
  }
  // A node that is removed keeps its connection, and would go on receiving an open stream. Check
  // the membership at each message. The handler may have run by then, so the outcome is unknown.
  function checkStream(): void {
    try {
      checkMember();
    } catch (error) {
      throw withUnknownOutcome(error);
    }
  }
  return {
    async call(method, request, options = {}) {
      const payload = encodeRequest(method, request);
      const encoded = { ...method, request: bytesCodec };
      return run(copyOptions(options), true, (client, limits) =>
        client.call(encoded, payload, limits),
      );
    },
    stream(method, given, givenOptions = {}) {
      const requests = takeMessages("stream()", given);
      const options = copyOptions(givenOptions);
      // Only an array of requests can be sent again. An attempt may consume any other iterable.
      const canResend = Array.isArray(requests);
      return openOnFirstRead(
        (readFirst) =>
          run(options, canResend, (client, limits) => {
            const { timeoutMs, ...unlimited } = limits;
            const hasDeadline = options.timeoutMs !== undefined;
            const checked = canResend ? requests : checkEach(requests, checkStream);
            const responses = client.stream(method, checked, hasDeadline ? limits : unlimited);
            return readFirst(checkEach(responses, checkStream));
          }),
        requests,
        toMemberError,
      );
    },
  };
}

/** The caller may change its options during the wait for a connection, or before a retry. */
function copyOptions({ signal, timeoutMs, metadata, idempotent, retry }: MemberCallOptions) {
  return {
    signal,
    timeoutMs,
    idempotent,
    retry,
    metadata: metadata && { ...metadata },
  } as MemberCallOptions;
}

/** Runs before the wait for a connection, during which the caller may modify its request. */
function encodeRequest<Request, Response>(method: Method<Request, Response>, request: Request) {
  try {
    const payload = method.request.encode(request);
    // The RPC client rejects any other type.
    return types.isUint8Array(payload) ? copyBytes(payload) : payload;
  } catch (cause) {
    const message = `Failed to encode the request for "${method.name}": ${describeCause(cause)}.`;
    throw new RpcError("INVALID_ARGUMENT", message, {
      outcome: "failed",
      method: method.name,
      cause,
    });
  }
}

/** Members apply a membership change at different times, so a new node may call too early. */
const isUnknownCaller = (error: unknown): boolean =>
  isRpcError(error, "OCTOPII_RPC_PERMISSION_DENIED") &&
  error.outcome === "failed" &&
  error.details?.role === "non-member";

function toMemberError(cause: unknown): unknown {
  if (!isRpcError(cause)) return cause;
  if (!isUnknownCaller(cause))
    return isClusterError(cause) ? toCallerError(cause) : renameRpcLimits(cause);
  const message = "The member does not know this node as a member yet. Retry shortly.";
  return new CoreError("OCTOPII_UNAVAILABLE", message, { cause });
}

function withUnknownOutcome(cause: unknown): unknown {
  if (!isRpcError(cause) && !isCoreError(cause)) return cause;
  return copyError(cause, { outcome: "unknown", cause });
}
