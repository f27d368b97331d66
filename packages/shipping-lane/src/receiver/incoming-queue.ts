import type { Clock, PeerIdentity, Stream } from "@octopii/interfaces";
import type { LaneConnection } from "../dependencies.ts";
import { LaneError } from "../errors.ts";
import { sendEmptyReceipt } from "../stream/frame-stream.ts";

/** A queued incoming transfer holds an unread stream, so it costs up to one flow control window. */
const maxQueuedStreams = 1_024;
const maxQueuedStreamsPerPeer = 128;
/** The shortest interval at which queued transfers are notified of progress ahead of them. */
const queueReportMs = 250;

type Receive = (stream: Stream, connection: LaneConnection) => Promise<void>;

/** Limits the incoming transfers that run at once, for each peer and in total. The rest wait. */
export class IncomingQueue {
  readonly #clock: Clock;
  readonly #maxPerPeer: number;
  readonly #receive: Receive;
  readonly #receivingFrom = new Map<string, number>();
  /** The incoming streams that wait for a slot, oldest first. */
  readonly #queued = new Map<Stream, LaneConnection>();
  #queueReportedAt = Number.NEGATIVE_INFINITY;
  receiving = 0;

  /** @param receive - Runs one transfer, and never rejects. */
  constructor(clock: Clock, maxPerPeer: number, receive: Receive) {
    this.#clock = clock;
    this.#maxPerPeer = maxPerPeer;
    this.#receive = receive;
  }

  /** Starts the transfer now, or when a slot is free. */
  add(stream: Stream, connection: LaneConnection): void {
    if (this.#hasSlotFor(connection.peer)) {
      void this.#run(stream, connection);
      return;
    }
    this.#queued.set(stream, connection);
    stream.onClose = () => void this.#queued.delete(stream);
  }

  /** Removes and returns the streams that wait. */
  takeAll(): [Stream, LaneConnection][] {
    const queued = [...this.#queued];
    this.#queued.clear();
    return queued;
  }

  /** Keeps the senders of queued transfers from timing out while a running one makes progress. */
  reportProgress(): void {
    if (this.#queued.size === 0) return;
    const now = this.#clock.now();
    if (now - this.#queueReportedAt < queueReportMs) return;
    this.#queueReportedAt = now;
    for (const stream of this.#queued.keys()) sendEmptyReceipt(stream);
  }

  /** Returns an error if a new transfer from `peer` could neither start nor wait. */
  findRejection(peer: PeerIdentity): LaneError | null {
    const queued = [...this.#queued.values()];
    const fromPeer = queued.filter((connection) => connection.peer.name === peer.name).length;
    const canWait = fromPeer < maxQueuedStreamsPerPeer && queued.length < maxQueuedStreams;
    if (canWait || this.#hasSlotFor(peer)) return null;
    return new LaneError(
      "OCTOPII_LANE_BUSY",
      `Too many queued incoming transfers: ${fromPeer} from this peer and ${queued.length} in total. Send fewer at a time, or raise maxReceivingPerPeer (${this.#maxPerPeer}) on the receiver's lane.`,
    );
  }

  #hasSlotFor(peer: PeerIdentity): boolean {
    const fromPeer = this.#receivingFrom.get(peer.name) ?? 0;
    return fromPeer < this.#maxPerPeer && this.receiving < 4 * this.#maxPerPeer;
  }

  async #run(stream: Stream, connection: LaneConnection): Promise<void> {
    const { name } = connection.peer;
    this.#queued.delete(stream);
    this.receiving += 1;
    this.#receivingFrom.set(name, (this.#receivingFrom.get(name) ?? 0) + 1);
    await this.#receive(stream, connection);
    this.receiving -= 1;
    const left = (this.#receivingFrom.get(name) ?? 1) - 1;
    if (left === 0) this.#receivingFrom.delete(name);
    else this.#receivingFrom.set(name, left);
    for (const [next, from] of this.#queued)
      if (this.#hasSlotFor(from.peer)) void this.#run(next, from);
  }
}
