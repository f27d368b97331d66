import { copyBytes, readU64, writeU64 } from "@octopii/common";
import type { Commit } from "@octopii/raft";
import type { NodeParts } from "../context/node-parts.ts";
import { toCallerError } from "../protocol/error-mapping.ts";
import { type AttemptLimits, RetryContext, RetryState } from "../protocol/retry.ts";
import { CoreError, isCoreError } from "../types/errors.ts";
import { isRejection, type Rejection } from "../types/state-machine.ts";

const commitBytes = 16;

/**
 * Returns the response of `forwardMethod`.
 * @param commit - Read after the command was applied, so that it covers the command's entry.
 */
export function prependCommit(commit: Commit | null, result: Uint8Array): Uint8Array {
  const response = Buffer.allocUnsafe(commitBytes + result.length);
  writeU64(response, 0, commit?.index ?? 0);
  writeU64(response, 8, commit?.term ?? 0);
  response.set(result, commitBytes);
  return response;
}

function readCommit(response: Uint8Array): Commit | null {
  const index = readU64(response, 0);
  return index === 0 ? null : { index, term: readU64(response, 8) };
}

/**
 * Settles like the leader's response, but only when this follower has applied the entry, so that
 * its stale queries see the command. Without a commit in the response, it requests a read index.
 */
export async function waitUntilApplied(
  { clock, group, retryTimers }: NodeParts,
  response: Promise<Uint8Array>,
  limits: AttemptLimits,
): Promise<Uint8Array> {
  const retries = new RetryContext(clock, retryTimers, limits, limits.timeoutMs);
  let result: Uint8Array | Rejection;
  let commit: Commit | null = null;
  try {
    const bytes = await response;
    commit = readCommit(bytes);
    // The leader's response is a view of a transport buffer.
    result = copyBytes(bytes.subarray(commitBytes));
  } catch (error) {
    const converted = toCallerError(error);
    if (!isRejection(converted)) throw converted;
    // A rejection is the result of a committed entry, so it is thrown only after the wait below.
    result = converted;
  }
  try {
    if (commit !== null) await group.raft.waitForCommit(commit, retries.limits);
    else await retries.run((left) => group.raft.readIndex(left), new RetryState(true));
  } catch (error) {
    const cause = toCallerError(error);
    if (!isCoreError(cause)) throw cause;
    const message = `The command was committed, but this node has not applied it: ${cause.message}`;
    throw new CoreError(cause.code, message, { outcome: "unknown", cause });
  }
  if (isRejection(result)) throw result;
  return result;
}
