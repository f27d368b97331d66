/** Records client histories and checks them for linearizability. */

export type { LinearizabilityOptions } from "./check.js";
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
export { type HistoryOperation, type Model, partitionBy } from "./model.js";
export {
  type AppendMapInput,
  type AppendMapOutput,
  appendMapModel,
} from "./models/append-map.js";
export type { Cell, Scalar } from "./models/cell.js";
export {
  type RegisterInput,
  type RegisterOutput,
  registerModel,
} from "./models/register.js";
export { type StoreInput, type StoreOutput, storeJepsen, storeModel } from "./models/store.js";
export {
  createHistoryRecorder,
  type HistoryRecorder,
} from "./recorder.js";
export type { Evidence } from "./stuck-point.js";
