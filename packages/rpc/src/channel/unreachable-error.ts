import { getErrorMessage, getIdentityRejection } from "@octopii/common";
import type { IdentityRejection } from "@octopii/interfaces";
import { RpcError } from "../errors.ts";

/** A server that could not be reached. `failure` is `undefined` if it did not respond in time. */
interface UnreachableServer {
  readonly address: string;
  readonly failure: unknown;
}

interface RejectingServer extends IdentityRejection {
  readonly address: string;
}

/**
 * Builds the error for a call that reached no server. It reports an identity rejection only if no
 * server may just be slow, so that one misconfigured server does not decide the result.
 * @param wasAccepted - A server has accepted this client before. Unreachable servers then count as
 *   slow, since they may be restarting.
 */
export function unreachableError(
  servers: readonly UnreachableServer[],
  wasAccepted: boolean,
): RpcError {
  const rejections = servers.flatMap(({ address, failure }): RejectingServer[] => {
    const rejection = getIdentityRejection(failure);
    return rejection === null ? [] : [{ address, ...rejection }];
  });
  const unreachable = servers.filter(({ failure }) => getIdentityRejection(failure) === null);
  const mayBeSlow = unreachable.some(({ failure }) => failure === undefined || wasAccepted);
  if (rejections.length > 0 && !mayBeSlow) return identityRejectedError(unreachable, rejections);
  // Name a server without an identity problem, since a retry may succeed there.
  const candidate = unreachable[0] ?? servers[0];
  const others = servers.length > 1 ? " or any other server" : "";
  const failures = servers.flatMap(({ failure }) => failure ?? []);
  const causes = new Set([candidate?.failure, ...failures].map(describeFailure));
  // The failures usually end with the same advice, so keep only the last copy of each sentence.
  const sentences = [...causes].flatMap((cause) => cause.split(/(?<=\.) /));
  const distinct = sentences.filter((sentence, at) => sentences.lastIndexOf(sentence) === at);
  const message = `Cannot reach ${candidate?.address ?? "a server"}${others}: ${distinct.join(" ")}`;
  return new RpcError("UNAVAILABLE", message, { outcome: "failed", cause: candidate?.failure });
}

function identityRejectedError(
  unreachable: readonly UnreachableServer[],
  rejections: readonly RejectingServer[],
): RpcError {
  const clauses = new Set<string>();
  for (const { by, reason } of rejections) {
    const alike = rejections.filter((other) => other.by === by && other.reason === reason);
    const list = alike.map(({ address }) => address).join(", ");
    clauses.add(
      by === "local"
        ? `this client rejected the identity of ${list}: ${reason}`
        : `the identity of this client was rejected by ${list}: ${reason}`,
    );
  }
  if (unreachable.length > 0)
    clauses.add(`${unreachable.map(({ address }) => address).join(", ")} cannot be reached`);
  clauses.add(
    "check that the client's certificate, authorities and cluster name match the server's and are still valid",
  );
  const text = [...clauses].join("; ");
  return new RpcError("UNAUTHENTICATED", `${text.charAt(0).toUpperCase()}${text.slice(1)}.`, {
    outcome: "failed",
    details: { rejections },
  });
}

function describeFailure(failure: unknown): string {
  if (failure === undefined) return "no response before the timeout.";
  return getErrorMessage(failure);
}
