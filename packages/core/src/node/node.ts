import type { NodeId, TlsCredentials } from "@octopii/interfaces";
import type { Method, NotifyOptions, OneWayMethod, RpcMetadata } from "@octopii/rpc";
import type { CallOptions, QueryOptions } from "../call-options.js";
import type { NodeLane } from "../lane/node-lane.js";
import type { Operations } from "../operations/operations.js";
import type { Session } from "../sessions/session.js";
import type { NodeEvents } from "./events.js";
import type { LogEntriesOptions, LogEntry } from "./log-entries.js";
import type { MemberStatus, NodeStatus, PeerProgress } from "./status.js";

/** A member of a cluster, inside your process. */
export interface Node extends Operations {
  readonly id: NodeId;
  /**
   * Takes the node into its cluster: checks its directory and certificate, listens, reads its log back, and takes part.
   * @throws {CoreError} `CONFIGURATION_INVALID`, `DIRECTORY_FOREIGN`, `LOG_MISSING`, `ADDRESS_IN_USE`; or the log's own error if it is
   * damaged. After a refusal no file that was there has changed, and nothing is left open; make another node to try again.
   */
  start(): Promise<void>;
  /**
   * Replicates a command; resolves with the state machine's result once a quorum holds it. Any node takes it and forwards it to the
   * leader, waiting through an election if need be.
   * @param command - belongs to the node from now on: do not change it.
   * @throws {Rejection} if the state machine refused it.
   * @throws {CoreError} `NOT_MEMBER`, `UNAVAILABLE`, `BUSY`, `TOO_LARGE`, `NOT_RUNNING`: it did not happen, if `outcome` is `failed`.
   * `TIMEOUT`, or any code with `outcome` `unknown`: it may have; repeat it only if doing it twice does no harm.
   */
  propose(command: Uint8Array, options?: CallOptions): Promise<Uint8Array>;
  /** Opens a session, in which each command is applied once, however often it is sent. @throws {CoreError} as {@link Node.propose}. */
  openSession(options?: CallOptions): Promise<Session>;
  /** Asks this node's replica. Linearizable by default: the answer reflects every write acknowledged before the call. */
  query(request: Uint8Array, options?: QueryOptions): Promise<Uint8Array>;
  /** Takes a snapshot now and compacts the log behind it. @returns the index that it holds. @throws {CoreError} `SNAPSHOT_FAILED`. */
  snapshot(options?: CallOptions): Promise<number>;
  /**
   * Stands for election now, unless it does already. Does nothing on a leader or a member without a vote; nor while it replays its log, restores
   * a snapshot, or with `leaseReads` within an election timeout of its start or of a leader's last word: call again then.
   */
  campaign(): void;
  /**
   * Whether this node stands for election when it hears of no leader; it does from each start on, until told otherwise. One that does not still
   * votes, and still leads where {@link campaign} or {@link transferLeadership} says so, or a leader that is removed hands over to it: for a
   * member that is far away, or under repair. Somebody must stand, or the cluster stays without a leader.
   */
  setElectionEnabled(isEnabled: boolean): void;
  /**
   * Reads back what is committed, as it stands in this node's log, from index `from` on: what was proposed, in its order. Not all of it changed
   * the state: commands that the state machine refused are there too, those that an entry of kind `skip` names, those of a session that had
   * expired, and repetitions in a session. Where entries were compacted away, those that are left come: compare the first one's index.
   * No call gives all of a long log: read on from behind the last index until nothing comes.
   * @returns none if nothing from `from` on is committed here yet. @throws {CoreError} `NOT_RUNNING`; the log's own error if it is damaged.
   */
  logEntries(from: number, options?: LogEntriesOptions): Promise<readonly LogEntry[]>;
  /**
   * Calls a method that the application on another member serves (`services`). Waits for a connection if there is none, and sends once.
   * @throws {RpcError} what that member's handler threw, and as `RpcClient.call`; {@link CoreError} `UNAVAILABLE`, `NOT_RUNNING`: not sent.
   */
  call<Request, Response>(
    member: NodeId,
    method: Method<Request, Response>,
    request: Request,
    options?: CallOptions & { readonly metadata?: RpcMetadata },
  ): Promise<Response>;
  /** Sends the application on another member a message that nobody answers. @returns false if it will never be sent. */
  notify<Message>(
    member: NodeId,
    method: OneWayMethod<Message>,
    message: Message,
    options?: NotifyOptions,
  ): boolean;
  /** Bulk transfer to other members. */
  readonly shippingLane: NodeLane;
  /**
   * Shows another certificate on every connection from now on, dialed or accepted; those that are open live on. Restarting is not needed.
   * @throws {CoreError} `CONFIGURATION_INVALID` if it does not fit this node, or a transport was passed in, which has to be told itself.
   */
  replaceCredentials(credentials: TlsCredentials): Promise<void>;
  /** What an owner may want to act on; see {@link NodeEventMap}. */
  readonly events: NodeEvents;
  /** The node's view of itself. Works in every state. */
  status(): NodeStatus;
  /** Whether this node leads, as far as it knows: another may have been elected meanwhile. */
  readonly isLeader: boolean;
  /** Who leads, as far as this node knows; null when unknown. */
  readonly leader: NodeId | null;
  /** The members of the configuration that is in effect on this node; empty while it waits to be added. */
  membership(): readonly MemberStatus[];
  /** How far each other member is, as the leader sees it; empty on a node that does not lead. */
  peerProgress(): readonly PeerProgress[];
  /** Leaves quietly and releases every handle; what is pending settles with an error. Repeating the call gives the same promise. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
