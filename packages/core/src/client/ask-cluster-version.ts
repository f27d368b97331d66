import { getErrorMessage } from "@octopii/common";
import type { CallTarget } from "@octopii/rpc";
import type { ChannelCallOptions } from "@octopii/rpc/channel";
import { toCallerError } from "../protocol/error-mapping.ts";
import { versionMethod } from "../protocol/methods.ts";
import { type AttemptLimits, maxCallTimeoutMs, withOutcome } from "../protocol/retry.ts";
import { CoreError, isCoreError } from "../types/errors.ts";

/**
 * Makes one attempt to learn that the cluster has `version`, before a command that needs it is
 * sent. Each error therefore has the outcome `failed`.
 * @throws {CoreError} `UNAVAILABLE` with the members to upgrade, or any error of the call.
 */
export async function askClusterVersion(
  client: CallTarget<ChannelCallOptions> & { readonly preferredAddress: string },
  version: number,
  { timeoutMs, signal }: AttemptLimits,
): Promise<void> {
  const address = client.preferredAddress;
  const options = {
    timeoutMs: Math.min(timeoutMs, maxCallTimeoutMs),
    retry: false,
    ...(signal && { signal }),
  };
  try {
    await client.call(versionMethod, version, options);
  } catch (thrown) {
    const cause = toCallerError(thrown);
    if (!isCoreError(cause, "OCTOPII_UNAVAILABLE")) throw withOutcome(cause, "failed");
    // A node's message does not count that node among the older members.
    const message = `${getErrorMessage(cause)} If the node at ${address} runs an older release of Octopii, upgrade it too.`;
    throw new CoreError("OCTOPII_UNAVAILABLE", message, { cause });
  }
}
