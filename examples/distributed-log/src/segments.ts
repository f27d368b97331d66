/** The segments on this node's disk. Each is a topic of the write-ahead log. */
import { buffer } from "node:stream/consumers";
import type { Node } from "@octopii/core";
import { cborCodec, RpcError, type ServiceHandlers } from "@octopii/rpc";
import type { IncomingOffer } from "@octopii/shipping-lane";
import type { Walrus } from "@octopii/walrus";
import { listReachable, peerTimeoutMs, retry, tryMembers } from "./failover.ts";
import { metadata } from "./metadata.ts";
import type { SegmentId, segmentService } from "./services.ts";
import { maxSegmentEntries } from "./settings.ts";

const copyCodec = cborCodec<{ id: SegmentId; payloads: Uint8Array[] }>();

/** An empty entry seals a segment. Clients cannot append one. */
const isSeal = (payload: Uint8Array) => payload.length === 0;

export class Segments {
  readonly #node;
  readonly #wal;
  readonly #metadata;
  readonly #disk;
  readonly #sealedTopics = new Set<string>();

  constructor(node: Node, wal: Walrus) {
    this.#node = node;
    this.#wal = wal;
    this.#metadata = metadata.client(node);
    this.#disk = { node: node.id, logId: wal.status().logId };
  }

  readonly handlers: ServiceHandlers<typeof segmentService> = {
    // A node opens segments only for itself, so a node that is down never becomes an owner.
    open: (id, { signal }) => this.#metadata.open({ id, owner: this.#disk }, { signal }),
    append: ({ id, text }, { signal }) => this.#append(id, text, signal),
    read: ({ id, logId, after }, { signal }) => this.#read(id, logId, after, signal),
  };

  /**
   * An owner that was paused or cut off may have been replaced. It would then put new entries
   * before those that its successor has acknowledged. The query prevents that: it is linearizable,
   * so it sees every segment that was opened before this call.
   *
   * The segment may also close after the query. That is safe until this node seals it, because
   * consumers read up to the seal. No `await` may separate the check for the seal from the append.
   */
  async #append(id: SegmentId, text: string, signal: AbortSignal) {
    const open = await this.#metadata.getOpenSegment(id.partition, { signal });
    if (open?.id.number !== id.number || open.owner.logId !== this.#disk.logId) return null;
    const topic = this.#toTopic(id);
    if (this.#sealedTopics.has(topic) || this.#wal.count(topic) >= maxSegmentEntries) return null;
    return this.#wal.append(topic, Buffer.from(text)); // Resolves after the fsync.
  }

  /** A repair may leave part of a segment. The log's new ID keeps that from passing for a copy. */
  #toTopic({ partition, number }: SegmentId) {
    return `${this.#disk.logId}-${partition}-${number}`;
  }

  async *#read(id: SegmentId, logId: string, after: number, signal: AbortSignal) {
    if (logId !== this.#disk.logId) throw new RpcError("UNAVAILABLE", "The disk was replaced.");
    const entries = this.#wal.tail(this.#toTopic(id), after + 1, { signal });
    for await (const { index, payload } of entries) {
      if (isSeal(payload)) return;
      yield { position: { segment: id.number, index }, text: Buffer.from(payload).toString() };
    }
    throw new RpcError("UNAVAILABLE", "The node is closing.");
  }

  /**
   * Seals closed segments and keeps each on two disks, until the node stops. Rejects if the log has
   * failed, so that the process exits. A restart recovers the log.
   *
   * A node that has lost its disk would seal its old segments as empty, and hide the loss. Segments
   * therefore belong to a log ID, not to a node, and the query omits those of an earlier log.
   */
  async maintain(): Promise<void> {
    const isLogOpen = () => this.#wal.status().state === "open";
    try {
      await retry(() => this.#metadata.register(this.#disk), isLogOpen);
      console.log(`Node ${this.#node.id} is ready`);
      for await (const segments of metadata.live(this.#node, "listSingleCopies", this.#disk)) {
        for (const { id } of segments) await this.seal(id);
        // Consumers wait for seals, so copy only one segment. The new copy starts the next round.
        const [first] = segments;
        if (first !== undefined) await retry(() => this.#sendCopy(first.id), isLogOpen);
      }
    } catch (error) {
      const { state } = this.#wal.status();
      if (state !== "closing" && state !== "closed") throw error;
    }
  }

  /** Ends a closed segment, after any appends that are still being written. */
  async seal(id: SegmentId): Promise<void> {
    const topic = this.#toTopic(id);
    if (this.#sealedTopics.has(topic)) return;
    this.#sealedTopics.add(topic);
    const [last] = await this.#wal.readReverse(topic, Number.MAX_SAFE_INTEGER, { maxEntries: 1 });
    if (last === undefined || !isSeal(last.payload)) await this.#wal.append(topic, Buffer.alloc(0));
  }

  async #sendCopy(id: SegmentId) {
    const name = this.#toTopic(id);
    const payloads: Uint8Array[] = [];
    for await (const { payload } of this.#wal.entries(name, 1)) payloads.push(payload);
    const bytes = copyCodec.encode({ id, payloads });
    const options = { name, connectTimeoutMs: peerTimeoutMs, noProgressTimeoutMs: peerTimeoutMs };
    const others = listReachable(this.#node).filter((member) => member !== this.#node.id);
    await tryMembers(others, (member) => this.#node.shippingLane.sendBytes(member, bytes, options));
  }

  /** Stores a copy. A batch is atomic, so a crash leaves all of the segment or nothing. */
  async receiveCopy(offer: Pick<IncomingOffer, "pipeTo">): Promise<void> {
    await offer.pipeTo(async (chunks) => {
      const { id, payloads } = copyCodec.decode(await buffer(chunks));
      const topic = this.#toTopic(id);
      // After a retry, the first attempt may still be writing the segment.
      if (this.#wal.count(topic) > 0) await this.#wal.sync();
      else await this.#wal.appendBatch([{ topic, append: payloads }]);
      await this.#metadata.addCopy({ id, disk: this.#disk });
    });
  }
}
