/**
 * Verified, resumable transfer of files, buffers and streams over any Octopii transport, in
 * constant memory.
 *
 * @packageDocumentation
 */

export { isLaneError, LaneError } from "./errors.js";
export { createShippingLane } from "./lane.js";
export { resolveShippingLaneOptions, type ShippingLaneOptions } from "./options.js";
export type { ShippingLane, ShippingLaneStats } from "./shipping-lane.js";
export type {
  DirectoryResult,
  FetchOptions,
  IncomingOffer,
  OfferHandler,
  OnProgress,
  RequestHandler,
  SaveResult,
  SendDirectoryOptions,
  SendOptions,
  SinkFunction,
  TransferProgress,
  TransferResult,
} from "./transfer.js";
