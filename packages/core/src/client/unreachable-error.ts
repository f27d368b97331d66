import { getErrorMessage } from "@octopii/common";
import type { IdentityRejection } from "@octopii/interfaces";
import { getIdentityRejection } from "../network/tls/identity-rejection.js";
import { CoreError } from "../types/errors.js";

/** A member that could not be reached. `failure` is `undefined` if it did not respond in time. */
export interface UnreachableMember {
  readonly address: string;
  readonly failure: unknown;
}

interface RejectingMember extends IdentityRejection {
  readonly address: string;
}

/**
 * Builds the error for a call that reached no member. It reports an identity rejection only if no
 * member may just be slow, so that one misconfigured member does not decide the result.
 * @param wasAccepted - A member has accepted this client before. Unreachable members then count as
 *   slow, since they may be restarting.
 */
export function unreachableError(
  members: readonly UnreachableMember[],
  wasAccepted: boolean,
): CoreError {
  const rejections = members.flatMap(({ address, failure }): RejectingMember[] => {
    const rejection = getIdentityRejection(failure);
    return rejection === null ? [] : [{ address, ...rejection }];
  });
  const isSlow = ({ failure }: UnreachableMember): boolean =>
    failure === undefined || (wasAccepted && getIdentityRejection(failure) === null);
  if (rejections.length > 0 && !members.some(isSlow))
    return identityRejectedError(members, rejections);
  // Name a member without an identity problem, since a retry may succeed there.
  const candidate =
    members.find(({ failure }) => getIdentityRejection(failure) === null) ?? members[0];
  const others = members.length > 1 ? ` or any of the ${members.length - 1} other members` : "";
  const failures = members.flatMap(({ failure }) => failure ?? []);
  const causes = new Set([candidate?.failure, ...failures].map(describeFailure));
  const message = `Cannot reach ${candidate?.address ?? "a member"}${others}: ${[...causes].join(" ")}`;
  return new CoreError("OCTOPII_CORE_UNAVAILABLE", message, { cause: candidate?.failure });
}

function identityRejectedError(
  members: readonly UnreachableMember[],
  rejections: readonly RejectingMember[],
): CoreError {
  const groups = new Map<string, string[]>();
  for (const { address, by, reason } of rejections) {
    const group = `${by} ${reason}`;
    groups.set(group, [...(groups.get(group) ?? []), address]);
  }
  const clauses = [...groups].map(([group, addresses]) => {
    const list = addresses.join(", ");
    return group.startsWith("local ")
      ? `this client rejected the identity of ${list}: ${group.slice("local ".length)}`
      : `the identity of this client was rejected by ${list}: ${group.slice("remote ".length)}`;
  });
  const unreachable = members
    .filter(({ address }) => !rejections.some((rejection) => rejection.address === address))
    .map(({ address }) => address);
  if (unreachable.length > 0) clauses.push(`${unreachable.join(", ")} cannot be reached`);
  clauses.push(
    "check that the client's certificate, authorities and cluster name belong to this cluster and are still valid",
  );
  const text = clauses.join("; ");
  return new CoreError(
    "OCTOPII_CORE_IDENTITY_REJECTED",
    `${text.charAt(0).toUpperCase()}${text.slice(1)}.`,
    { details: { rejections } },
  );
}

function describeFailure(failure: unknown): string {
  if (failure === undefined) return "no response before the timeout.";
  return getErrorMessage(failure);
}
