/** Records client histories and checks them for linearizability. */

export { checkEvents, checkLinearizability, type LinearizabilityResult } from "./check.js";
export type { HistoryEvent } from "./history.js";
export { type Model, partitionBy } from "./model.js";
export { appendMapModel } from "./models/append-map.js";
export { registerModel } from "./models/register.js";
export { type StoreInput, type StoreOutput, storeModel } from "./models/store.js";
export {
  createHistoryRecorder,
  type HistoryRecorder,
} from "./recorder.js";
