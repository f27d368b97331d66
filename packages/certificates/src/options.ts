import { integer, positive, rule } from "@octopii/common";
import type { ClientRole, OptionTable } from "@octopii/interfaces";
import { isClientRole, isClusterName, isName } from "./names.ts";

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
  /** The permissions of the client. Default: `read-write`. */
  readonly role?: ClientRole;
  /** The lifetime in days, capped at the authority's expiry. Default: 365. */
  readonly validityDays?: number;
}

const ends = "with a letter or digit at both ends";
const aCluster = rule(`1 to 63 of a-z, 0-9 and '-', ${ends}`, isClusterName);
const aName = rule(`1 to 63 letters, digits, '.', '_' or '-', ${ends}`, isName);
const days = positive(36_500);

export const authorityTable: OptionTable<Required<AuthorityOptions>> = {
  cluster: [undefined, aCluster],
  // Long, because replacing an authority requires reconfiguring every node.
  validityDays: [3_650, days],
};

export const nodeTable: OptionTable<Required<NodeCertificateOptions>> = {
  cluster: [undefined, aCluster],
  name: [undefined, aName],
  nodeId: [undefined, integer(1)],
  // Limits how long a leaked key is usable.
  validityDays: [365, days],
};

export const clientTable: OptionTable<Required<ClientCertificateOptions>> = {
  cluster: [undefined, aCluster],
  name: [undefined, aName],
  role: ["read-write", rule("admin, read-write or read-only", isClientRole)],
  validityDays: nodeTable.validityDays,
};
