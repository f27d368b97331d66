import type { RpcRouter } from "@octopii/rpc";

/** Serves the store's methods beside the application's, whose router stays unchanged. */
export function addServices(own: RpcRouter, application: RpcRouter | undefined): RpcRouter {
  if (application === undefined) return own;
  // Core reports an invalid router.
  if (typeof application?.find !== "function") return application;
  return {
    ...own,
    find: (method) => own.find(method) ?? application.find(method),
    findOneWay: (method) => application.findOneWay(method),
    findStream: (method) => own.findStream(method) ?? application.findStream(method),
  };
}
