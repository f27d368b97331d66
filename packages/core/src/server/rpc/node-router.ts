import type { Logger, PeerIdentity } from "@octopii/interfaces";
import {
  createRouter,
  type OneWayHandler,
  RpcError,
  type RpcHandler,
  type RpcRouter,
} from "@octopii/rpc";

/** Method names with this prefix are reserved and never routed to the application. */
const ownPrefix = "octopii.";

/**
 * Creates the router for a node's port. Built-in methods are guarded by `mayUseCluster`;
 * application handlers authorize their own callers.
 * @param application - Handlers may be added and removed while the node runs.
 */
export function createNodeRouter(
  application: RpcRouter | null,
  mayUseCluster: (peer: PeerIdentity) => boolean,
  logger: Logger,
): RpcRouter {
  const own = createRouter();
  const guarded = new Map<RpcHandler, RpcHandler>();
  const guard = (handler: RpcHandler, method: string): RpcHandler => {
    const wrapped: RpcHandler = (payload, context) => {
      if (!mayUseCluster(context.peer)) throw permissionDeniedError(method, context.peer);
      return handler(payload, context);
    };
    guarded.set(handler, wrapped);
    return wrapped;
  };
  const handle = (method: string | { readonly name: string }, handler: unknown): void => {
    const name = typeof method === "string" ? method : method.name;
    if (application?.find(name) !== undefined) {
      logger.warn(
        { method: name },
        `The services handler for "${name}" will never be called: names starting with "octopii." are reserved.`,
      );
    }
    own.handle(method as string, handler as RpcHandler);
  };
  return {
    handle: handle as RpcRouter["handle"],
    onOneWay: own.onOneWay,
    remove: (method) => own.remove(method),
    find: (method) => {
      if (!method.startsWith(ownPrefix)) return application?.find(method);
      const handler = own.find(method);
      return handler === undefined ? undefined : (guarded.get(handler) ?? guard(handler, method));
    },
    findOneWay: (method): OneWayHandler | undefined =>
      method.startsWith(ownPrefix) ? own.findOneWay(method) : application?.findOneWay(method),
  };
}

function permissionDeniedError(method: string, { name, cluster }: PeerIdentity): RpcError {
  const message = `${name}${cluster === null ? "" : ` of cluster ${cluster}`} is not authorized to call "${method}" on this cluster.`;
  return new RpcError("PERMISSION_DENIED", message, { outcome: "failed" });
}
