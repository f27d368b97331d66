import type { RpcContext } from "@octopii/rpc";

/** A command of an application, with the RPC that carries it. */
export interface CommandCall {
  /** Undefined for a call by this process. */
  readonly context: Pick<RpcContext, "peer" | "metadata"> | undefined;
  /**
   * - `admin`: needs the operation `edit`. Every call is logged.
   * - `audited`: needs `propose`. Every call is logged.
   * - `read-write`: an ordinary write, for which the caller has already been checked. Only the
   *   first call of each command on an `admin` client's connection is logged.
   * - `internal`: needs a call that a member's own process made. Only a denial is logged.
   */
  readonly access: "admin" | "audited" | "read-write" | "internal";
  readonly command: string;
  /** Added to the `arguments` of the audit record. */
  readonly details?: object | undefined;
}
