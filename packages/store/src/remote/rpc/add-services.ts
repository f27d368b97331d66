import type { RpcRouter } from "@octopii/rpc";

/** Returns a router that serves the store's methods and the application's. It modifies neither. */
export function addServices(own: RpcRouter, application: RpcRouter | undefined): RpcRouter {
  if (application === undefined) return own;
  // Pass an invalid router on unchanged, so that core's validation of the options reports it.
  if (typeof application?.find !== "function") return application;
  return {
    ...own,
    find: (method) => own.find(method) ?? application.find(method),
    findOneWay: (method) => application.findOneWay(method),
    findStream: (method) => own.findStream(method) ?? application.findStream(method),
  };
}
