import { type ClusterMessage, MessageType, type Session } from "socket.io-adapter";
import { isBefore, type Position } from "./event-log.js";

/** `sequence` numbers the broadcasts and room operations of one adapter. */
export type Message = ClusterMessage & { readonly sequence: number };

/** A join or leave, with the next position and sequence number of the adapter `uid` at the time. */
export interface RoomChange {
  /** Null is the namespace itself, which a socket joins when its session starts. */
  readonly room: string | null;
  readonly isJoin: boolean;
  readonly position: Position;
  readonly uid: string;
  readonly sequence: number;
}

export interface StoredSession extends Omit<Session, "missedPackets"> {
  /** The last `maxRoomChanges` changes, oldest first. */
  readonly changes: RoomChange[];
  /** The position of the first message that could not reach the socket. */
  readonly closedAt: Position;
}

export const maxRoomChanges = 100;
/** `PacketType.EVENT` of socket.io-parser. */
export const eventPacket = 2;

/** Returns the arguments of the message's event, if Socket.IO replays its kind. */
export function getReplayable(message: ClusterMessage): unknown[] | undefined {
  if (message.type !== MessageType.BROADCAST) return undefined;
  const { opts, requestId } = message.data;
  const packet = message.data.packet as { type: number; id?: number; data: unknown[] };
  const wantsAck = packet.id !== undefined || requestId !== undefined;
  return packet.type !== eventPacket || wantsAck || opts.flags?.volatile ? undefined : packet.data;
}

/** A session that is being restored. */
export class Recovery {
  readonly session: StoredSession;
  /** The events that have arrived since the replay began. */
  readonly packets: unknown[][] = [];
  isRefused = false;

  constructor(session: StoredSession) {
    this.session = session;
  }

  /**
   * Returns the message's event if the socket was a recipient, by its rooms at that time. Sets
   * `isRefused` if those are no longer known, or the message revoked one while the socket was away.
   */
  select(message: Message, at: Position): unknown[][] {
    if (!("data" in message && "opts" in message.data)) return [];
    const { rooms, changes, closedAt } = this.session;
    const later = changes.filter(({ uid, sequence, position }) =>
      uid === message.uid ? message.sequence < sequence : isBefore(at, position),
    );
    this.isRefused ||= later.length === maxRoomChanges;
    if (later.some(({ room }) => room === null)) return [];
    const wasMember = (room: string): boolean => {
      const next = later.find((change) => change.room === room);
      return next ? !next.isJoin : rooms.includes(room);
    };
    const { rooms: targets, except } = message.data.opts;
    if ((targets.length > 0 && !targets.some(wasMember)) || except.some(wasMember)) return [];
    const isRevocation =
      message.type === MessageType.DISCONNECT_SOCKETS ||
      (message.type === MessageType.SOCKETS_LEAVE && message.data.rooms.some(wasMember));
    this.isRefused ||= isRevocation && !isBefore(at, closedAt);
    const event = getReplayable(message);
    return event ? [[...event, at.join("-")]] : [];
  }
}
