export { createLiveClient, type LiveClient, type LiveProcedure } from "./create-live-client.ts";
export type { LiveQueryOptions } from "./io/query-options.ts";
export { LiveError, type LiveState } from "./live-state.ts";
