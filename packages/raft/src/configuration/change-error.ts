/**
 * Why a membership change or a decoded configuration was rejected. Stable across releases.
 *
 * - `alreadyJoint`: the joint configuration must be left before any other change.
 * - `notJoint`: there is no joint configuration to leave.
 * - `noVotersYet`: a configuration without voters cannot become joint.
 * - `noVotersLeft`: the change would remove all voters.
 * - `jointRequired`: more than one voter would change in one step, so the old and new majorities
 *   might not overlap.
 * - `tooLarge`: there are too many members or steps, or a context is too long.
 * - `invalid`: an id or a step is invalid, or the lists of a configuration contradict each other.
 * - `unknownVersion`, `malformed`: the bytes have an unsupported format version or are invalid.
 */
export type ConfigChangeErrorCode =
  | "alreadyJoint"
  | "notJoint"
  | "noVotersYet"
  | "noVotersLeft"
  | "jointRequired"
  | "tooLarge"
  | "invalid"
  | "unknownVersion"
  | "malformed";

/** A rejected change, returned as a value. Nothing was modified. */
export interface ConfigChangeError {
  readonly code: ConfigChangeErrorCode;
  /** A human-readable description of the problem and its remedy. */
  readonly message: string;
}

/** Creates a {@link ConfigChangeError}. */
export function createChangeError(code: ConfigChangeErrorCode, message: string): ConfigChangeError {
  return { code, message };
}
