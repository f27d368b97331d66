/**
 * Verified, resumable transfer of files, buffers and streams over any Octopii transport, in
 * constant memory.
 *
 * @packageDocumentation
 */

export type { LaneConnection, ShippingLaneDependencies } from "./dependencies.js";
export { isLaneError, LaneError, type LaneErrorCode } from "./errors.js";
export { createShippingLane } from "./lane.js";
export {
  resolveShippingLaneOptions,
  type ShippingLaneConfig,
  type ShippingLaneOptions,
} from "./options.js";
export type { ShippingLane, ShippingLaneStats } from "./shipping-lane.js";
export type {
  IncomingOffer,
  NodeWritable,
  OfferHandler,
  OnProgress,
  ReceiveOptions,
  SaveOptions,
  SendOptions,
  Sink,
  SinkFunction,
  TransferProgress,
  TransferResult,
} from "./transfer.js";
