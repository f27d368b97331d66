/**
 * Verified, resumable transfer of files and buffers over any Octopii transport, in constant memory.
 *
 * @packageDocumentation
 */

export type { LaneConnection, ShippingLaneDependencies } from "./dependencies.js";
export { isLaneError, LaneError, type LaneErrorCode, type LaneErrorOptions } from "./errors.js";
export type { Hasher, RunningHash } from "./hasher.js";
export { createShippingLane, type ShippingLane, type ShippingLaneStats } from "./lane.js";
export {
  resolveShippingLaneOptions,
  type ShippingLaneConfig,
  type ShippingLaneOptions,
  shippingLaneDefaults,
} from "./options.js";
export { laneProtocol } from "./protocol/frame-format.js";
export type {
  IncomingOffer,
  OfferHandler,
  OnProgress,
  ReceiveOptions,
  SaveOptions,
  SendOptions,
  TransferProgress,
  TransferResult,
} from "./transfer.js";
