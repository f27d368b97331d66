import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { isRejection, isStoreError } from "@octopii/store";
import type { Socket, Namespace as SocketNamespace } from "socket.io";
import {
  Adapter,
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
import {
  eventPacket,
  getReplayable,
  type Message,
  maxRoomChanges,
  Recovery,
  type RoomChange,
  type StoredSession,
} from "./recovery.js";
import type { Roster } from "./roster.js";

/** What the adapters of all namespaces share. */
export interface AdapterOwner {
  readonly backend: AdapterBackend;
  readonly log: EventLog;
  readonly roster: Roster;
  readonly onError: (error: unknown) => void;
  readonly onClosed: () => Promise<void>;
}

type Broadcast = Extract<Message, { type: MessageType.BROADCAST }>["data"];

/** An own message that has not been read back. Only a broadcast has recipients. */
interface Pending {
  readonly message: Message;
  readonly recipients: Socket[];
}

interface AckListeners {
  readonly onCount: (clientCount: number) => void;
  readonly onAck: (response: unknown) => void;
}

/** A client may reconnect before its previous server has stored the session. */
const sessionRetryDelaysMs = [100, 400];
/** How long `io.close()` waits for the commit of earlier events. */
const maxDrainMs = 5_000;

/**
 * The adapter of one namespace. The sender selects its own recipients at the emit, but every server
 * sends an event only when it reads it from the topic. All clients thus see one order, in which a
 * position identifies what they missed.
 */
export class StoreAdapter extends ClusterAdapter implements Subscriber {
  readonly name: string;
  readonly #owner: AdapterOwner;
  readonly #namespace: SocketNamespace;
  readonly #sessions: Namespace;
  readonly #recoveries = new Map<string, Recovery>();
  readonly #changes = new Map<string, RoomChange[]>();
  readonly #pending = new Map<number, Pending>();
  readonly #closing = new WeakSet<Socket>();
  readonly #acks = new Map<string, AckListeners>();
  readonly #writes = new Set<Promise<void>>();
  readonly #canRecover = Boolean(this.nsp.server.opts.connectionStateRecovery);
  #sequence = 0;
  /** Passes from `broadcastWithAck()` to the `serverCount()` that Socket.IO calls next. */
  #responders: { count: number } | undefined;

  constructor(namespace: SocketNamespace, owner: AdapterOwner) {
    super(namespace);
    this.#owner = owner;
    this.#namespace = namespace;
    this.name = namespace.name;
    this.#sessions = new Namespace(owner.backend, `socket.io-sessions${namespace.name}`);
    owner.log.subscribers.add(this);
    if (this.name === "/") {
      // `io.close()` closes the sockets before the adapters, and not every client can recover.
      const close = namespace.server.close.bind(namespace.server);
      namespace.server.close = (done) => owner.log.drain(maxDrainMs).then(() => close(done));
    }
    // Hold the first clients until this server receives messages and the others count it.
    namespace.use((_socket, next) => void owner.roster.registered.then(() => next()));
    namespace.prependListener("connect", (socket: Socket) => {
      // A client ignores events after the DISCONNECT packet, and no hook runs before that is sent.
      const disconnect = socket.disconnect.bind(socket);
      socket.disconnect = (close) => {
        this.#sendPending(socket);
        return disconnect(close);
      };
      if (!this.#canRecover) socket.on("disconnecting", () => this.#sendPending(socket));
      if (socket.recovered) this.#finishRecovery(socket);
      else this.#recordChange(socket.id, null, true);
    });
  }

  override async close(): Promise<void> {
    const { log, onClosed } = this.#owner;
    await Promise.all([...this.#writes, log.flush()]);
    if (log.subscribers.delete(this)) await onClosed();
  }

  override async serverCount(): Promise<number> {
    const responders = this.#responders;
    this.#responders = undefined;
    // A server may respond to a broadcast and close before the probe. Socket.IO must expect it.
    return Math.max(await this.#owner.roster.count(this.name), responders?.count ?? 0);
  }

  /** The base class would probe the other servers for a local request too. */
  override fetchSockets(options: BroadcastOptions): Promise<unknown[]> {
    if (options.flags?.local) return Adapter.prototype.fetchSockets.call(this, options);
    const { closeListeners } = this.#owner.roster;
    return new Promise((resolve, reject) => {
      // Start again if a server closes, because the request may be waiting for its response.
      const retry = () => {
        closeListeners.delete(retry);
        resolve(this.fetchSockets(options));
      };
      closeListeners.add(retry);
      void super
        .fetchSockets(options)
        .then(resolve, reject)
        .then(() => closeListeners.delete(retry));
    });
  }

  /** Copies the packet, because the caller may change its objects before they are sent. */
  override broadcast(packet: object, options: BroadcastOptions): Promise<void> {
    if (options.flags?.local) return super.broadcast(packet, options);
    return this.#submit(MessageType.BROADCAST, options, { packet: copy(packet) });
  }

  /** The base class would send the packet to this server's clients ahead of earlier broadcasts. */
  override broadcastWithAck(
    packet: object,
    options: BroadcastOptions,
    onCount: AckListeners["onCount"],
    onAck: AckListeners["onAck"],
  ): void {
    if (options.flags?.local) return super.broadcastWithAck(packet, options, onCount, onAck);
    // Keep the packet's identity, because Socket.IO reads its ID after a timeout.
    Object.assign(packet, copy(packet));
    const requestId = randomUUID();
    const responders = { count: 0 };
    this.#responders = responders;
    this.#acks.set(requestId, {
      onAck,
      onCount(clientCount) {
        responders.count++;
        onCount(clientCount);
      },
    });
    setTimeout(() => this.#acks.delete(requestId), options.flags?.timeout).unref();
    void this.#submit(MessageType.BROADCAST, options, { packet, requestId });
  }

  // These three act on this server's sockets at once, so that the next emit sees the change.
  override addSockets(options: BroadcastOptions, rooms: string[]): Promise<void> {
    void this.#submit(MessageType.SOCKETS_JOIN, options, { rooms });
    return super.addSockets(toLocal(options), rooms);
  }

  override delSockets(options: BroadcastOptions, rooms: string[]): Promise<void> {
    void this.#submit(MessageType.SOCKETS_LEAVE, options, { rooms });
    return super.delSockets(toLocal(options), rooms);
  }

  override disconnectSockets(options: BroadcastOptions, close: boolean): Promise<void> {
    void this.#submit(MessageType.DISCONNECT_SOCKETS, options, { close });
    return super.disconnectSockets(toLocal(options), close);
  }

  protected override onResponse(response: ClusterResponse): void {
    const listeners = this.#acks.get(response.data.requestId);
    if (response.type === MessageType.BROADCAST_ACK) listeners?.onAck(response.data.packet);
    else if (response.type !== MessageType.BROADCAST_CLIENT_COUNT) super.onResponse(response);
    else listeners?.onCount(response.data.clientCount);
  }

  /** The base class needs the offset only in `broadcast()`, which this class replaces. */
  protected override async doPublish(message: ClusterMessage): Promise<string> {
    await this.#owner.log.publish([message.nsp, null, ...encodeJson(message)]);
    return "";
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

  receive(envelope: Envelope, position: Position): void {
    const message = this.#open(envelope);
    if (message === undefined) return;
    for (const recovery of this.#recoveries.values())
      recovery.packets.push(...recovery.select(message, position));
    if (message.uid === this.uid) this.#settle(message.sequence, position);
    else this.onMessage(message, position.join("-"));
  }

  onGap(): void {
    for (const socket of this.#namespace.sockets.values()) socket.conn.close();
  }

  override persistSession(closed: Omit<Session, "missedPackets">): void {
    if (this.#recoveries.get(closed.sid)?.isRefused) return;
    const session: StoredSession = {
      ...closed,
      changes: this.#changes.get(closed.sid) ?? [],
      closedAt: this.#owner.log.position,
    };
    const ttlMs = this.nsp.server.opts.connectionStateRecovery.maxDisconnectionDuration;
    const store = async () => this.#sessions.set(session.pid, encodeJson(session), ttlMs);
    const write: Promise<void> = store()
      .catch((error) => isStoreError(error, "OCTOPII_CLOSED") || this.#owner.onError(error))
      .then(() => void this.#writes.delete(write));
    this.#writes.add(write);
  }

  /** Both arguments come from the client. Null makes Socket.IO start a new session. */
  override async restoreSession(pid: string, position: string): Promise<Session> {
    try {
      return (await this.#restore(pid, position)) as Session;
    } catch (error) {
      // A rejection means that the topic no longer has the client's position.
      if (!isRejection(error)) this.#owner.onError(error);
      return null as never;
    }
  }

  override addAll(id: string, rooms: Set<string>): void {
    const restored = this.#recoveries.get(id)?.session.rooms;
    for (const room of rooms) if (!restored?.includes(room)) this.#recordChange(id, room, true);
    void super.addAll(id, rooms);
  }

  override del(id: string, room: string): void {
    this.#recordChange(id, room, false);
    void super.del(id, room);
  }

  /** Socket.IO also calls this if a middleware refuses a restored session. */
  override delAll(id: string): void {
    this.#recoveries.delete(id);
    this.#changes.delete(id);
    super.delAll(id);
  }

  #recordChange(id: string, room: string | null, isJoin: boolean): void {
    const isMember = room !== null && Boolean(this.sids.get(id)?.has(room));
    if (!this.#canRecover || isJoin === isMember) return;
    const { position } = this.#owner.log;
    const change = { room, isJoin, position, uid: this.uid, sequence: this.#sequence };
    this.#changes.set(id, [...(this.#changes.get(id) ?? []), change].slice(-maxRoomChanges));
  }

  async #submit(type: MessageType, options: BroadcastOptions, fields: object): Promise<void> {
    const { rooms, except = [], flags } = options;
    if (flags?.local) return;
    const data = { ...fields, opts: { rooms: [...rooms], except: [...except], flags } };
    const message = { type, data, sequence: this.#sequence++ } as Message;
    const recipients: Socket[] = [];
    if (type === MessageType.BROADCAST)
      // biome-ignore lint/complexity/useLiteralKeys: the only synchronous selection is private.
      this["apply"](options, (socket: Socket) => recipients.push(socket));
    this.#pending.set(message.sequence, { message, recipients });
    await this.publishAndReturnOffset(message)
      .catch(() => this.#settle(message.sequence))
      .catch(this.#owner.onError);
  }

  /** Sends an own broadcast to its recipients. It has no position if the append failed. */
  #settle(sequence: number, position?: Position): void {
    const { message, recipients = [] } = this.#pending.get(sequence) ?? {};
    this.#pending.delete(sequence);
    if (message?.type !== MessageType.BROADCAST) return;
    if (position && this.#canRecover) getReplayable(message)?.push(position.join("-"));
    this.#send(message.data, recipients);
    this.#acks.get(message.data.requestId ?? "")?.onCount(recipients.length);
  }

  /** Sends a socket its events before their commit, because it is closing and cannot recover. */
  #sendPending(socket: Socket): void {
    if (this.#closing.has(socket)) return;
    this.#closing.add(socket);
    for (const { message, recipients } of this.#pending.values())
      if (message.type === MessageType.BROADCAST && recipients.includes(socket))
        this.#send(message.data, [socket]);
  }

  #send({ packet, opts, requestId }: Broadcast, sockets: Socket[]): void {
    // The base class sends only to rooms. With `except`, it reads them under uWebSockets.js too.
    const room = randomUUID();
    this.rooms.set(room, new Set(sockets.filter((one) => one.connected).map(({ id }) => id)));
    const options = { ...opts, rooms: new Set([room]), except: new Set([this.uid]) };
    const onAck = (response: unknown) => this.#acks.get(requestId ?? "")?.onAck(response);
    try {
      if (requestId === undefined) Adapter.prototype.broadcast.call(this, packet, options);
      else super.broadcastWithAck(packet, toLocal(options), () => undefined, onAck);
    } finally {
      this.rooms.delete(room);
    }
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
    const { sid, closedAt } = session;
    const recovery = new Recovery(session);
    this.#recoveries.set(sid, recovery);
    this.#changes.set(sid, session.changes);
    // The client's position must not skip a revocation.
    const start: Position = isBefore(after, closedAt) ? after : [closedAt[0], closedAt[1] - 1];
    const missedPackets: unknown[][] = [];
    try {
      for await (const [envelope, at] of log.replay(start)) {
        const message = this.#open(envelope);
        const packets = message ? recovery.select(message, at) : [];
        if (isBefore(after, at)) missedPackets.push(...packets);
      }
    } catch (error) {
      this.delAll(sid);
      throw error;
    }
    if (!recovery.isRefused) return { ...session, missedPackets };
    this.delAll(sid);
    return null;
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
  #finishRecovery(socket: Socket): void {
    const { id } = socket;
    const recovery = this.#recoveries.get(id);
    if (recovery === undefined) return;
    for (const { message, recipients } of this.#pending.values())
      if (recovery.select(message, [Infinity, 0]).length > 0 && !recovery.isRefused)
        recipients.push(socket);
    // The client reconnects with a new session. The application first adds its listeners.
    if (recovery.isRefused) return queueMicrotask(() => socket.conn.close());
    const options = toLocal({ rooms: new Set([id]) });
    for (const data of recovery.packets) void this.broadcast({ type: eventPacket, data }, options);
    this.#recoveries.delete(id);
  }

  /** Returns the message, unless it is for another namespace or server. */
  #open([namespace, recipient, ...encoded]: Envelope): Message | undefined {
    if (namespace !== this.name || (recipient ?? this.uid) !== this.uid) return undefined;
    return decodeJson(...encoded);
  }
}

const copy = (packet: object): object => decodeJson(...encodeJson(packet));

const toLocal = (options: BroadcastOptions): BroadcastOptions => ({
  ...options,
  flags: { ...options.flags, local: true },
});
