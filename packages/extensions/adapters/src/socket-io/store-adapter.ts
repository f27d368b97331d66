import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { runDetached } from "@octopii/common";
import { isStoreError, isStoreRejection } from "@octopii/store";
import type { Namespace as SocketNamespace } from "socket.io";
import {
  type BroadcastOptions,
  ClusterAdapter,
  type ClusterMessage,
  type ClusterResponse,
  MessageType,
  type Session,
} from "socket.io-adapter";
import type { Envelope } from "../events.js";
import { Namespace } from "../namespace.js";
import type { AdapterBackend } from "../types.js";
import {
  type EventLog,
  isBefore,
  type Position,
  parsePosition,
  type Subscriber,
} from "./event-log.js";
import { decodeJson, encodeJson } from "./json.js";

/** What the adapters of all namespaces share. */
export interface AdapterOwner {
  readonly backend: AdapterBackend;
  readonly log: EventLog;
  readonly onError: (error: unknown) => void;
  readonly onClosed: () => void;
}

/**
 * The position at which a socket joined each of its rooms. The client chooses where a replay
 * begins, and must not obtain events from before it was a member.
 */
type Joins = Map<string, Position>;

type ClosedSession = Omit<Session, "missedPackets">;

interface StoredSession extends ClosedSession {
  readonly joins: [string, Position][];
  /** The position at which the socket last left a room. */
  readonly leftAt: Position | undefined;
  /** The position of the first message that could not reach the socket. */
  readonly closedAt: Position;
}

/** A session that is being restored, and the events that have arrived for it meanwhile. */
interface Recovery {
  readonly session: StoredSession;
  readonly joins: Joins;
  readonly packets: unknown[][];
  isRefused: boolean;
}

interface AckListeners {
  readonly onCount: (clientCount: number) => void;
  readonly onAck: (response: unknown) => void;
}

/** A server that has crashed is counted for this long. */
const serverTtlMs = 10_000;
const renewalIntervalMs = 3_000;
/** A client may reconnect before its previous server has stored the session. */
const sessionRetryDelaysMs = [100, 400];
/** `PacketType.EVENT` of socket.io-parser. */
const eventPacket = 2;

/**
 * The adapter of one namespace. Every server, including the sender, acts on a message when it reads
 * it from the topic. All clients thus see one order, in which a position identifies what they
 * missed.
 */
export class StoreAdapter extends ClusterAdapter implements Subscriber {
  readonly #owner: AdapterOwner;
  readonly #namespace: SocketNamespace;
  readonly #servers: Namespace;
  readonly #sessions: Namespace;
  readonly #recoveries = new Map<string, Recovery>();
  readonly #joins = new Map<string, Joins>();
  readonly #leftAt = new Map<string, Position>();
  readonly #acks = new Map<string, AckListeners>();
  readonly #writes = new Set<Promise<void>>();
  readonly #registered: Promise<void>;
  readonly #renewal: NodeJS.Timeout;

  constructor(namespace: SocketNamespace, owner: AdapterOwner) {
    super(namespace);
    this.#owner = owner;
    this.#namespace = namespace;
    this.#servers = new Namespace(owner.backend, `socket.io-servers${namespace.name}`);
    this.#sessions = new Namespace(owner.backend, `socket.io-sessions${namespace.name}`);
    owner.log.subscribers.add(this);
    const register = () =>
      this.#track(owner.log.start().then(() => this.#servers.set(this.uid, null, serverTtlMs)));
    this.#registered = register();
    this.#renewal = runDetached(() =>
      setInterval(() => void register(), renewalIntervalMs).unref(),
    );
    // Hold the first clients until this server receives messages and the others count it.
    namespace.use((_socket, next) => void this.#registered.then(() => next()));
    namespace.prependListener("connect", ({ id }) => this.#finishRecovery(id));
  }

  override async close(): Promise<void> {
    const { log, onClosed } = this.#owner;
    clearInterval(this.#renewal);
    await Promise.all([...this.#writes, log.flush()]);
    await this.#track(this.#servers.delete(this.uid));
    if (log.subscribers.delete(this)) onClosed();
  }

  /**
   * Never rejects, because Socket.IO does not handle that. With `Infinity`, a request times out.
   */
  override async serverCount(): Promise<number> {
    await this.#registered;
    try {
      return Math.max(1, await this.#servers.count());
    } catch (error) {
      this.#owner.onError(error);
      return Infinity;
    }
  }

  /** Copies the packet, because the caller may change its objects before they are sent. */
  override broadcast(packet: object, options: BroadcastOptions): Promise<void> {
    return super.broadcast(options.flags?.local ? packet : copy(packet), options);
  }

  /** The base class would send the packet to this server's clients ahead of earlier broadcasts. */
  override broadcastWithAck(
    packet: object,
    options: BroadcastOptions,
    onCount: AckListeners["onCount"],
    onAck: AckListeners["onAck"],
  ): void {
    const { rooms, except = [], flags = {} } = options;
    const local = { ...options, flags: { ...flags, local: true } };
    const sendHere = () => super.broadcastWithAck(packet, local, onCount, onAck);
    if (flags.local) return sendHere();
    // Keep the packet's identity, because Socket.IO reads its ID after a timeout.
    Object.assign(packet, copy(packet));
    const requestId = randomUUID();
    this.#acks.set(requestId, { onCount, onAck });
    setTimeout(() => this.#acks.delete(requestId), flags.timeout).unref();
    const data = { packet, requestId, opts: { rooms: [...rooms], except: [...except], flags } };
    this.publishAndReturnOffset({ type: MessageType.BROADCAST, data })
      .then(sendHere, sendHere)
      .catch(this.#owner.onError);
  }

  protected override onResponse(response: ClusterResponse): void {
    const listeners = this.#acks.get(response.data.requestId);
    if (response.type === MessageType.BROADCAST_ACK) listeners?.onAck(response.data.packet);
    else if (response.type !== MessageType.BROADCAST_CLIENT_COUNT) super.onResponse(response);
    else listeners?.onCount(response.data.clientCount);
  }

  protected override doPublish(message: ClusterMessage): Promise<string> {
    return this.#owner.log.publish([message.nsp, null, ...encodeJson(message)]);
  }

  protected override async doPublishResponse(to: string, response: ClusterResponse): Promise<void> {
    let envelope: Envelope;
    try {
      envelope = [response.nsp, to, ...encodeJson(response)];
    } catch (error) {
      // The base class would discard the error, such as a cycle in `socket.data`.
      return this.#owner.onError(error);
    }
    await this.#owner.log.publish(envelope);
  }

  receive(envelope: Envelope, position: string): void {
    const message = this.#open(envelope);
    if (message === undefined) return;
    for (const recovery of this.#recoveries.values()) {
      recovery.packets.push(...selectMissed(message, position, recovery.joins));
      recovery.isRefused ||= isRevocation(message, recovery.joins);
    }
    this.onMessage(message, position);
  }

  onGap(): void {
    for (const socket of this.#namespace.sockets.values()) socket.conn.close();
  }

  override persistSession(closed: ClosedSession): void {
    const session: StoredSession = {
      ...closed,
      joins: [...(this.#joins.get(closed.sid) ?? [])],
      leftAt: this.#leftAt.get(closed.sid),
      closedAt: this.#owner.log.position,
    };
    const ttlMs = this.nsp.server.opts.connectionStateRecovery.maxDisconnectionDuration;
    const store = async () => this.#sessions.set(session.pid, encodeJson(session), ttlMs);
    void this.#track(store());
  }

  /** Both arguments come from the client. Null makes Socket.IO start a new session. */
  override async restoreSession(pid: string, position: string): Promise<Session> {
    try {
      return (await this.#restore(pid, position)) as Session;
    } catch (error) {
      // A rejection means that the topic no longer has the client's position.
      if (!isStoreRejection(error)) this.#owner.onError(error);
      return null as never;
    }
  }

  override addAll(id: string, rooms: Set<string>): void {
    const recovery = this.#recoveries.get(id);
    const leftAt = this.#leftAt.get(id) ?? recovery?.session.leftAt;
    if (leftAt) this.#leftAt.set(id, leftAt);
    const joins: Joins = this.#joins.get(id) ?? new Map(recovery?.joins);
    this.#joins.set(id, joins);
    for (const room of rooms) if (!joins.has(room)) joins.set(room, this.#owner.log.position);
    void super.addAll(id, rooms);
  }

  override del(id: string, room: string): void {
    if (this.#joins.get(id)?.delete(room)) this.#leftAt.set(id, this.#owner.log.position);
    void super.del(id, room);
  }

  /** Socket.IO also calls this if a middleware refuses a restored session. */
  override delAll(id: string): void {
    this.#recoveries.delete(id);
    this.#joins.delete(id);
    this.#leftAt.delete(id);
    super.delAll(id);
  }

  async #restore(pid: string, position: string): Promise<Session | null> {
    const { log } = this.#owner;
    const after = parsePosition(position);
    if (after === null) return null;
    const session = await this.#takeSession(pid);
    if (session === undefined) return null;
    // The client's previous server may have been ahead of this one. Reading an own message back
    // proves that this server has caught up.
    if (!log.hasDelivered(after))
      await this.publishAndReturnOffset({ type: MessageType.HEARTBEAT });
    if (!log.hasDelivered(after)) return null;
    const { sid } = session;
    const recovery = { session, joins: new Map(session.joins), packets: [], isRefused: false };
    this.#recoveries.set(sid, recovery);
    try {
      const missedPackets = await this.#readMissed(recovery, after);
      if (missedPackets && !recovery.isRefused) return { ...session, missedPackets };
      this.#recoveries.delete(sid);
      return null;
    } catch (error) {
      this.#recoveries.delete(sid);
      throw error;
    }
  }

  /** Returns the events after a position, or null if the session must not be restored. */
  async #readMissed({ session, joins }: Recovery, after: Position): Promise<unknown[][] | null> {
    const { closedAt, leftAt } = session;
    // The client's position must not skip a revocation.
    const start: Position = isBefore(after, closedAt) ? after : [closedAt[0], closedAt[1] - 1];
    const missed: unknown[][] = [];
    for await (const [envelope, position] of this.#owner.log.replay(start)) {
      const message = this.#open(envelope);
      if (message === undefined) continue;
      const at = parsePosition(position) as Position;
      if (!isBefore(at, closedAt) && isRevocation(message, joins)) return null;
      const packets = isBefore(after, at) ? selectMissed(message, position, joins) : [];
      // The event may have excluded a room that the socket has left since.
      if (packets.length > 0 && leftAt && isBefore(at, leftAt) && hasExclusion(message))
        return null;
      missed.push(...packets);
    }
    return missed;
  }

  /** Deletes the session, so that only one connection restores it. */
  async #takeSession(pid: string): Promise<StoredSession | undefined> {
    let row = await this.#sessions.get(pid);
    for (const delayMs of sessionRetryDelaysMs)
      row ??= await sleep(delayMs).then(() => this.#sessions.get(pid));
    if (row === undefined || !(await this.#sessions.delete(pid))) return undefined;
    return decodeJson(...(row.value as ReturnType<typeof encodeJson>));
  }

  /** Sends the events that arrived while the topic was read and the middleware ran. */
  #finishRecovery(id: string): void {
    const options = { rooms: new Set([id]), flags: { local: true } };
    for (const data of this.#recoveries.get(id)?.packets ?? [])
      void this.broadcast({ type: eventPacket, data }, options);
    this.#recoveries.delete(id);
  }

  /** Returns the message, unless it is for another namespace or server. */
  #open([namespace, recipient, ...encoded]: Envelope): ClusterMessage | undefined {
    if (namespace !== this.#namespace.name || (recipient ?? this.uid) !== this.uid)
      return undefined;
    return decodeJson(...encoded);
  }

  /** Reports the failure of a background write, and makes `close()` wait for it. */
  #track(write: Promise<unknown>): Promise<void> {
    const settled: Promise<void> = write
      .catch((error) => isStoreError(error, "OCTOPII_CLOSED") || this.#owner.onError(error))
      .then(() => void this.#writes.delete(settled));
    this.#writes.add(settled);
    return settled;
  }
}

const copy = (packet: object): object => decodeJson(...encodeJson(packet));

const hasExclusion = (message: ClusterMessage): boolean =>
  message.type === MessageType.BROADCAST && message.data.opts.except.length > 0;

/** Whether the message disconnects a socket with these rooms, or removes it from one. */
function isRevocation(message: ClusterMessage, joins: Joins): boolean {
  const isLeave = message.type === MessageType.SOCKETS_LEAVE;
  if (!isLeave && message.type !== MessageType.DISCONNECT_SOCKETS) return false;
  const isMember = (room: string): boolean => joins.has(room);
  if (isLeave && !message.data.rooms.some(isMember)) return false;
  const { rooms, except } = message.data.opts;
  return (rooms.length === 0 || rooms.some(isMember)) && !except.some(isMember);
}

/** Returns the message's event, if Socket.IO replays its kind and the socket was a recipient. */
function selectMissed(message: ClusterMessage, position: string, joins: Joins): unknown[][] {
  if (message.type !== MessageType.BROADCAST) return [];
  const { opts, requestId } = message.data;
  const packet = message.data.packet as { type: number; id?: number; data: unknown[] };
  const wantsAck = packet.id !== undefined || requestId !== undefined;
  if (packet.type !== eventPacket || wantsAck || opts.flags?.volatile) return [];
  const at = parsePosition(position) as Position;
  const wasMember = (room: string): boolean => {
    const joinedAt = joins.get(room);
    return joinedAt !== undefined && !isBefore(at, joinedAt);
  };
  // A socket joins the room of its own ID when it connects.
  const isIncluded = (opts.rooms.length === 0 ? [...joins.keys()] : opts.rooms).some(wasMember);
  return isIncluded && !opts.except.some((room) => joins.has(room))
    ? [[...packet.data, position]]
    : [];
}
