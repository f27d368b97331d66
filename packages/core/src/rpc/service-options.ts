import type { ClientRole } from "@octopii/interfaces";
import type { Interceptor, RpcOptions } from "@octopii/rpc";

/** Options of `Node.serve`. */
export interface NodeServiceOptions {
  /**
   * The least role that may call the service. `members` are the voters and learners, and no client.
   * `read-only`, `read-write` and `admin` require the permission for the operation `query`,
   * `propose` and `edit`, for which `authorize` is called too. Voters have all three, and learners
   * the first two. Default: `members`.
   */
  readonly callers?: "members" | ClientRole;
  /** Run for permitted callers. The first is the outermost. Default: none. */
  readonly interceptors?: readonly Interceptor[];
  /** `maxItems` and `maxDepth` of the service's messages. Default: those of `rpcDefaults`. */
  readonly limits?: Pick<RpcOptions, "maxItems" | "maxDepth">;
}
