import { integer, OptionValidator, positive, rule } from "@octopii/common";
import type { ClientRole } from "@octopii/interfaces";
import { isClientRole, isClusterName, isName } from "./names.js";

/** Options of {@link createAuthority}. */
export interface AuthorityOptions {
  /** The cluster's name: 1 to 63 of `a-z`, `0-9` and `-`, with a letter or digit at both ends. */
  readonly cluster: string;
  /** The authority's lifetime in days. Default: 3,650. */
  readonly validityDays?: number;
}

/** Options of {@link issueNodeCertificate}. */
export interface NodeCertificateOptions {
  /** Must be the authority's cluster. */
  readonly cluster: string;
  /** The node ID: a positive safe integer. */
  readonly nodeId: number;
  /**
   * The node's name for logs and errors: 1 to 63 letters, digits, `.`, `_` and `-`, with a letter
   * or digit at both ends.
   */
  readonly name: string;
  /** The lifetime in days, capped at the authority's expiry. Default: 365. */
  readonly validityDays?: number;
}

/** Options of {@link issueClientCertificate}. */
export interface ClientCertificateOptions {
  /** Must be the authority's cluster. */
  readonly cluster: string;
  /** The client's name, unique in the cluster. The rules for node names apply. */
  readonly name: string;
  /** What the client may do. Default: `read-write`. */
  readonly role?: ClientRole;
  /** The lifetime in days, capped at the authority's expiry. Default: 365. */
  readonly validityDays?: number;
}

/** Long, because replacing an authority requires reconfiguring every node. */
export const authorityValidityDays = 3_650;
/** The default for nodes and clients. It limits how long a leaked key is usable. */
export const leafValidityDays = 365;

const maxValidityDays = 36_500;

interface CertificateOptions {
  readonly cluster: string;
  readonly name?: string;
  readonly nodeId?: number;
  readonly role?: ClientRole;
  readonly validityDays: number;
}

/** @throws {RangeError} listing every invalid option. */
export function checkValues(subject: string, options: CertificateOptions): void {
  const ends = "with a letter or digit at both ends";
  new OptionValidator()
    .check(options, {
      cluster: rule(`1 to 63 of a-z, 0-9 and '-', ${ends}`, isClusterName),
      ...("name" in options && {
        name: rule(`1 to 63 letters, digits, '.', '_' or '-', ${ends}`, isName),
      }),
      ...("nodeId" in options && { nodeId: integer(1) }),
      ...("role" in options && { role: rule("admin, read-write or read-only", isClientRole) }),
      validityDays: positive(maxValidityDays),
    })
    .throwIfInvalid(subject);
}
