/**
 * Verified, resumable transfer of files, buffers and streams over any Octopii transport, in
 * constant memory.
 *
 * @packageDocumentation
 */

export { isLaneError, LaneError } from "./errors.ts";
export { createShippingLane } from "./lane.ts";
export { resolveShippingLaneOptions, type ShippingLaneOptions } from "./options.ts";
export type { ShippingLane, ShippingLaneStats } from "./shipping-lane.ts";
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
} from "./transfer.ts";
