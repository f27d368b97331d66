export type * from "./cluster-state.js";
export type * from "./data-api.js";
export { getClusterPage, getDataPage } from "./io/pages.js";
