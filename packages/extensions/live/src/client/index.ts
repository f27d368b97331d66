export { createLiveClient, type LiveClient, type LiveProcedure } from "./create-live-client.js";
export type { LiveQueryOptions } from "./io/query-options.js";
export { LiveError, type LiveState } from "./live-state.js";
