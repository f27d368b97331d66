import type { NodeId } from "@octopii/interfaces";
import type {
  FetchOptions,
  SendDirectoryOptions,
  SendOptions,
  ShippingLane,
  ShippingLaneStats,
  TransferResult,
} from "@octopii/shipping-lane";

/** The option that a client adds to those of the shipping lane. */
export interface ClientTransferOptions {
  /** How long to wait for a connection to the member. Default: the client's `requestTimeoutMs`. */
  readonly connectTimeoutMs?: number;
}

/** The result of a transfer, and the ID of the member on its other side. */
type WithMember<Result> = Result & { readonly member: NodeId };

/**
 * Bulk transfer between a client and the members that set `allowLaneClients`.
 *
 * A transfer is with one member, and is neither replicated nor repeated on another. Pass the
 * member's ID, or `"any"` for one that responds. The result has that ID as `member`, and a
 * `LaneError` as `details.member`. To resume an interrupted transfer, repeat the call with it.
 *
 * A member that is not in `addresses` is looked up, which needs the permission `status`. Transfers
 * have their own connections, which count toward `maxClients` and close after an idle second.
 * Closing the client aborts them with `OCTOPII_LANE_CLOSED`.
 */
export interface ClientLane {
  /**
   * Sends a file. Resolves once the member's `onOffer` has accepted it and it has been verified and
   * saved there. Needs the role `read-write` or `admin`.
   * @throws {LaneError} as `ShippingLane.sendFile`; `REJECTED` also if the client is not permitted.
   * @throws {CoreError} `UNAVAILABLE`, `IDENTITY_REJECTED`, `TOO_MANY_CLIENTS` or `CLOSED`; nothing
   *   was sent.
   */
  sendFile(
    member: NodeId | "any",
    path: string,
    options?: SendOptions & ClientTransferOptions,
  ): Promise<WithMember<TransferResult>>;
  /** Like {@link ClientLane.sendFile}, for a directory; see `ShippingLane.sendDirectory`. */
  sendDirectory(
    member: NodeId | "any",
    path: string,
    options?: SendDirectoryOptions & ClientTransferOptions,
  ): Promise<WithMember<Awaited<ReturnType<ShippingLane["sendDirectory"]>>>>;
  /**
   * Like {@link ClientLane.sendFile}, for bytes in memory. They are not copied: do not modify them
   * until the promise settles.
   */
  sendBytes(
    member: NodeId | "any",
    bytes: Uint8Array,
    options: SendOptions & ClientTransferOptions & { readonly name: string },
  ): Promise<WithMember<TransferResult>>;
  /** Like {@link ClientLane.sendFile}, for an async iterable; see `ShippingLane.sendStream`. */
  sendStream(
    member: NodeId | "any",
    source: AsyncIterable<Uint8Array>,
    options: SendOptions & ClientTransferOptions & { readonly name: string },
  ): Promise<WithMember<TransferResult>>;
  /**
   * Requests the file `name` from the member's `onRequest`. Resolves once it is verified and
   * durable at `path`, whose directory must exist. Every role may fetch. `"any"` does not search
   * for a member that has the file.
   * @throws {LaneError} as `ShippingLane.fetchFile`.
   * @throws {CoreError} as {@link ClientLane.sendFile}.
   */
  fetchFile(
    member: NodeId | "any",
    name: string,
    path: string,
    options?: FetchOptions & ClientTransferOptions,
  ): Promise<WithMember<TransferResult>>;
  /** Removes the partial files of interrupted fetches; see `ShippingLane.cleanUp`. */
  cleanUp(directory: string): Promise<number>;
  stats(): ShippingLaneStats;
}
