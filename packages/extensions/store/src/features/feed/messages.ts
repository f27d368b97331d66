import type { CallerRelease } from "../../schema/release.ts";
import type { ChangePage, Position } from "./history.ts";

// All watches of a node or client share one session, which is a stream of commands and a stream of
// messages. An idle watch therefore costs no timer, no message and no RPC call. Live queries share
// another, because a node may be able to serve only one of the two kinds.

/** Selects the changes of a watch. */
export interface FeedRequest {
  readonly table: string;
  /** The start of the row keys, which includes the table. */
  readonly prefix: string;
  /** Default: the revision that the node has applied. */
  readonly after?: Position | undefined;
  /** The caller's release. If it is absent, the node checks no release or schema version. */
  readonly release?: CallerRelease | undefined;
  /** Applies `resumeWindowMs`. A node sets it for a client without the `admin` role. */
  readonly isRecentOnly?: boolean | undefined;
}

/** Selects the results of a live query. */
export interface LiveRequest extends Pick<FeedRequest, "release"> {
  readonly name: string;
  /** CBOR. */
  readonly input: Uint8Array;
  /** The revision of the caller's last result. The node sends no older one. */
  readonly after?: Position | undefined;
  /**
   * Set for queries that advance together. A group would not fit in one RPC message, so it is sent
   * as `size` consecutive commands with one ID.
   */
  readonly group?: { readonly size: number; readonly caller: string; readonly maxBytes: number };
}

/** The outcome of the query at `index` in a group. */
export interface GroupMessage {
  readonly type: "outcome";
  readonly id: number;
  readonly index: number;
  readonly revision: number;
  /** The result as CBOR, or the encoded error. */
  readonly encoded: Uint8Array;
  readonly isError: boolean;
  /** Whether all of the group's changes up to `revision` have now been sent. */
  readonly isLast: boolean;
}

/** A result of a live query, as CBOR. */
export interface RawResult {
  readonly revision: number;
  readonly result: Uint8Array;
}

/**
 * Opens a watch or a live query, allows a watch more pages, or closes either. Each page with
 * changes uses one `credit`. The IDs of a session ascend.
 */
export type FeedCommand =
  | ({ readonly type: "open"; readonly id: number; readonly credit: number } & FeedRequest)
  | ({ readonly type: "subscribe"; readonly id: number } & LiveRequest)
  | { readonly type: "credit" | "close"; readonly id: number };

/** Proves that the node has a quorum, and advances the position of the watches that are current. */
export interface Heartbeat {
  readonly type: "heartbeat";
  readonly revision: number;
  /** The last watch that the node has opened. */
  readonly lastId: number;
  /** The watches that may still lack a change up to `revision`. */
  readonly behind: readonly number[];
}

/** An error ends only its watch. */
export type FeedMessage =
  | ({ readonly type: "page"; readonly id: number } & ChangePage)
  | ({ readonly type: "result"; readonly id: number } & RawResult)
  | { readonly type: "error"; readonly id: number; readonly error: unknown }
  | GroupMessage
  | Heartbeat;

/**
 * Starts a session, which ends when `signal` aborts.
 * @param isForwarded - Whether another member sent it, so that it must not be forwarded again.
 */
export type OpenSession = (
  commands: AsyncIterable<FeedCommand>,
  signal: AbortSignal,
  isForwarded?: boolean,
) => AsyncIterable<FeedMessage>;

export const heartbeatMs = 1_000;
/** Longer than an election. */
export const catchUpTimeoutMs = 3_000;
/** Fits in an RPC message, however small `maxEntryBytes` is. */
export const maxLiveInputBytes: number = 16 * 1024;
export const maxSessionWatches = 65_536;
