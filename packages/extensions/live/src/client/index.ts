export { createLiveClient, type LiveClient, type LiveProcedure } from "./create-live-client.js";
export { LiveError, type LiveState } from "./live-state.js";
export type { LiveQueryOptions } from "./query-options.js";
