export type * from "./cluster-state.ts";
export type * from "./data-api.ts";
export { getClusterPage, getDataPage } from "./io/pages.ts";
