/** Records client histories and checks them for linearizability. */

export { checkEvents, checkLinearizability, type LinearizabilityResult } from "./check.ts";
export type { HistoryEvent } from "./history.ts";
export { type Model, partitionBy } from "./model.ts";
export { appendMapModel } from "./models/append-map.ts";
export { registerModel } from "./models/register.ts";
export { type StoreInput, type StoreOutput, storeModel } from "./models/store.ts";
export {
  createHistoryRecorder,
  type HistoryRecorder,
} from "./recorder.ts";
