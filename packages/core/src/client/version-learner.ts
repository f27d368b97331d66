import { isRpcError } from "@octopii/rpc";
import { isEarlyError } from "../protocol/early-error.js";
import { isOpen, orderVersion } from "../protocol/envelope.js";
import { toCallerError } from "../protocol/error-mapping.js";
import { withOutcome } from "../protocol/retry.js";
import { CoreError, isCoreError } from "../types/errors.js";

/**
 * Learns the cluster's version from the responses to a client's proposals.
 *
 * An older node would log an ordered command as malformed, so a client sends none until it knows
 * better. Meanwhile its proposals carry the metadata `clusterVersion`, which an older node ignores.
 * A newer node appends the version to the ID of a new session. Once the version has risen, it also
 * refuses each such command as early, and the session sends it again with its position.
 */
export class VersionLearner {
  version = 1;

  /** Settles like a response of `versionMethod`, which an older node does not have. */
  async confirm(version: number, response: Promise<void>): Promise<void> {
    try {
      await response;
    } catch (cause) {
      const error = toCallerError(cause);
      if (!isRpcError(isCoreError(error) && error.cause, "OCTOPII_RPC_UNIMPLEMENTED"))
        throw withOutcome(error, "failed");
      const message = `The call needs cluster version ${version}, but a member runs an older release of Octopii. Upgrade every member.`;
      throw new CoreError("OCTOPII_UNAVAILABLE", message, { cause });
    }
    this.version = Math.max(this.version, version);
  }

  /** Settles like the response to a proposal that carried the metadata. */
  async read(request: Uint8Array, response: Promise<Uint8Array>): Promise<Uint8Array> {
    const opensSession = isOpen(request);
    try {
      const bytes = await response;
      const end = opensSession ? bytes.indexOf(0x20) : -1;
      if (end === -1) return bytes;
      this.version = Math.max(this.version, Number(new TextDecoder().decode(bytes.subarray(end))));
      return bytes.subarray(0, end);
    } catch (error) {
      if (isEarlyError(toCallerError(error))) this.version = Math.max(this.version, orderVersion);
      throw error;
    }
  }
}
