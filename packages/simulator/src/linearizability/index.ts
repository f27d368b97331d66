/** Records client histories and checks them for linearizability. */
export {
  type CheckCounts,
  checkEvents,
  checkLinearizability,
  type LinearizabilityResult,
  type Violation,
} from "./check.js";
export type { EventType, HistoryEvent } from "./history.js";
export {
  encodeEdn,
  encodeJson,
  type JepsenCodec,
  type JepsenEvent,
  type JepsenValue,
  toJepsen,
} from "./jepsen.js";
export { type Model, type Operation, partitionBy } from "./model.js";
export {
  type AppendMapInput,
  type AppendMapOutput,
  appendMapJepsen,
  appendMapModel,
} from "./models/append-map.js";
export type { Cell, Scalar } from "./models/cell.js";
export {
  type RegisterInput,
  type RegisterOutput,
  registerJepsen,
  registerModel,
} from "./models/register.js";
export { type StoreInput, type StoreOutput, storeJepsen, storeModel } from "./models/store.js";
export type { LinearizabilityOptions } from "./options.js";
export {
  createHistoryRecorder,
  type HistoryRecorder,
  type HistoryRecorderOptions,
} from "./recorder.js";
export type { Evidence } from "./stuck-point.js";
