import { isNewer, type Release } from "@octopii/common";
import { CoreError } from "../../types/errors.js";

/** Returns the error that makes a caller retry, here or on another node, until its deadline. */
export const deployWaitError = (message: string): CoreError =>
  new CoreError("OCTOPII_UNAVAILABLE", message, { details: { needsOtherCode: true } });

const describe = ({ version, number }: Release): string => `version ${version}, release ${number}`;

/**
 * Checks that this node's code may serve a caller (invariant: no older code). The versions must be
 * equal, because a migration may change what an input or a result means.
 * @param caller - Null if the caller has no definition.
 * @param stateVersion - The version of the applied state.
 * @throws {CoreError} `SCHEMA_MISMATCH` if no node can ever serve the caller, else `UNAVAILABLE`.
 */
export function checkCaller(caller: Release | null, own: Release, stateVersion: number): void {
  if (caller !== null && caller.version < stateVersion)
    throw new CoreError(
      "OCTOPII_CORE_SCHEMA_MISMATCH",
      `The caller has version ${caller.version}, but the state is migrated to version ${stateVersion}. A migration cannot be undone, so deploy version ${stateVersion} or later to the caller.`,
    );
  const needed = caller ?? { version: stateVersion, number: 0 };
  if (needed.version === own.version && !isNewer(needed, own)) return;
  const remedy =
    needed.version > stateVersion
      ? `The migration starts when a majority of the voters runs version ${needed.version}. If it does not, look for the alarm deployStuck on those nodes.`
      : "Deploy that code on a voter, or see the leader's log for why that voter does not lead.";
  throw deployWaitError(
    `The call needs ${describe(needed)}, but the node runs ${describe(own)}. ${remedy}`,
  );
}
