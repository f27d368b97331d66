import type { Release } from "@octopii/machine-common";
import { CoreError } from "../../types/errors.ts";
import type { CallRelease } from "./call-codec.ts";

/** Returns the error that makes a caller retry, here or on another node, until its deadline. */
export const deployWaitError = (message: string): CoreError =>
  new CoreError("OCTOPII_UNAVAILABLE", message, { details: { needsOtherCode: true } });

const describe = ({ version, number }: Release): string => `version ${version}, release ${number}`;

const explainMigration = (version: number): string =>
  `The migration is running, or starts when a majority of the voters runs version ${version}. If it does not finish, look for the alarm deployStuck on those nodes.`;
const deployCode =
  "Deploy that code on a voter, or see the leader's log for why that voter does not lead.";

/**
 * Checks that this node's code may serve a caller (invariant: no older code). Only code of the
 * state's version serves. A migration may change what an input or a result means, so if the caller
 * has another version, the newer of the two must allow the older with `minCallerVersion`.
 * @param caller - Null if the caller has no definition.
 * @param stateVersion - The version of the applied state, or 0 if there is none yet.
 * @param onNewerCaller - Called if the caller is refused because it needs newer code.
 * @throws {CoreError} `SCHEMA_MISMATCH` if no node can ever serve the caller, else `UNAVAILABLE`.
 */
export function checkCaller(
  caller: CallRelease | null,
  own: CallRelease,
  stateVersion: number,
  onNewerCaller: (caller: Release) => void,
): void {
  if (stateVersion === 0)
    throw deployWaitError(
      "This node has not applied the initial state yet. That needs a leader, and in a new cluster a majority of the voters with one version. Pass the result of create() to each node without a wrapper. In a unit test, use testClient().",
    );
  if (own.version !== stateVersion) {
    const remedy = own.version > stateVersion ? explainMigration(own.version) : deployCode;
    throw deployWaitError(
      `The state needs code of version ${stateVersion}, but the node runs ${describe(own)}. ${remedy}`,
    );
  }
  if (caller === null) return;
  if (caller.version < own.minVersion)
    throw new CoreError(
      "OCTOPII_SCHEMA_MISMATCH",
      `The caller has version ${caller.version}, but the state is migrated to version ${stateVersion}, and minCallerVersion is ${own.minVersion}. A migration cannot be undone, so deploy version ${own.minVersion} or later to the caller.`,
    );
  if (caller.minVersion <= own.version && caller.number <= own.number) return;
  onNewerCaller(caller);
  const remedy = caller.version > stateVersion ? explainMigration(caller.version) : deployCode;
  throw deployWaitError(
    `The call needs ${describe(caller)}, but the node runs ${describe(own)}. ${remedy}`,
  );
}
