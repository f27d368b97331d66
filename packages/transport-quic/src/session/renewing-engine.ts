import {
  type EngineConnection,
  type EngineStats,
  engineGone,
  engineNone,
} from "../dependencies.ts";
import { getLastDestinationByte } from "../wire/packet.ts";
import { renewalProtocol } from "../wire/renewal.ts";
import { Generation } from "./generation.ts";
import { Renewal, type RenewalSettings } from "./renewal.ts";

/**
 * An engine connection that replaces its keys before they reach their packet limit.
 *
 * One key of AES-GCM may encrypt only 2^23 packets (RFC 9001 §6.6), and the engine cannot start a
 * key update. Reconnecting would fail the running calls and streams. This class therefore moves the
 * open streams to a new QUIC connection, as {@link Renewal} describes, and its callers see only
 * one. The dialer starts at an eighth of the limit in either direction. The rest is a margin for
 * packets that it has not seen because they were lost, and for those that are sent during the
 * renewal.
 */
export class RenewingEngine {
  finished = false;
  readonly #settings: RenewalSettings;
  #writer: Generation;
  #reader: Generation;
  #renewal: Renewal | null = null;
  /** Whether the peer's renewal stream has data, although no renewal is running. */
  #hasMessage = false;
  #isSupported: boolean | null = null;
  /** The totals of the generations that have been dropped. */
  readonly #past = { bytesSent: 0, bytesReceived: 0, lostBytes: 0 };

  constructor(first: EngineConnection, settings: RenewalSettings) {
    this.#settings = settings;
    this.#writer = new Generation(0, first, settings.accepted);
    this.#reader = this.#writer;
  }

  /** The connection that this side writes to. Its state is that of the whole connection. */
  get current(): EngineConnection {
    return this.#writer.engine;
  }

  /** Whether data in the engine delays the new generation's data for all streams. */
  get mustDrain(): boolean {
    const renewal = this.#renewal;
    return renewal !== null && !renewal.hasDrained && renewal.next.engine.isEstablished();
  }

  /**
   * Starts or continues a renewal. Call it on an open connection, after each round of reading.
   * @returns whether there may be new data to read or to send, or a description of a failure.
   */
  advance(): boolean | string {
    const { sentPackets, receivedPackets } = this.#writer;
    const { accepted, maxKeyPackets } = this.#settings;
    const isDue = Math.max(sentPackets, receivedPackets) >= maxKeyPackets / 8;
    if (this.#renewal === null && !this.#hasMessage && !(isDue && this.#canRenew()))
      return this.#writer.flushMessages();
    if (sentPackets >= maxKeyPackets) return "the keys have reached their packet limit";
    if (isDue && !accepted) this.#renewal ??= new Renewal(this.#writer, this.#settings);
    this.#hasMessage = false;
    let hasChanged = false;
    for (const generation of this.#listGenerations()) {
      for (let message = generation.readMessage(); message; message = generation.readMessage()) {
        if (message === "invalid") return "invalid message";
        if (accepted) this.#renewal ??= new Renewal(this.#writer, this.#settings);
        const problem = this.#renewal ? this.#renewal.receive(generation, message) : "no renewal";
        if (problem !== null) return problem;
        this.#update();
        hasChanged = true;
      }
    }
    if (this.#update()) hasChanged = true;
    if (this.#renewal?.isLost) return "the previous connection ended too early";
    this.#renewal?.keepOldAlive();
    for (const generation of this.#listGenerations())
      if (generation.flushMessages()) hasChanged = true;
    return hasChanged;
  }

  /** Follows the state of the renewal. Returns whether the reader has changed. */
  #update(): boolean {
    const renewal = this.#renewal;
    if (renewal === null) return false;
    const hasDrained = renewal.tryDrain();
    if (renewal.hasSwitched) this.#writer = renewal.next;
    if (renewal.hasDrained) this.#reader = renewal.next;
    if (renewal.isFinished) this.#keepOnly(renewal.next);
    return hasDrained;
  }

  /** Ends any renewal, and drops its other generation. */
  #keepOnly(kept: Generation): void {
    for (const { engine } of this.#listGenerations().filter((one) => one !== kept)) {
      const { bytesSent, bytesReceived } = engine.stats();
      this.#past.bytesSent += bytesSent;
      this.#past.bytesReceived += bytesReceived;
      this.#past.lostBytes += engine.lostBytes();
    }
    this.#writer = kept;
    this.#renewal = null;
  }

  #listGenerations(): Generation[] {
    return this.#renewal === null ? [this.#writer] : [this.#renewal.old, this.#renewal.next];
  }

  /** The old generation, while it sends beside the new one. */
  get #retiring(): Generation | null {
    return this.#renewal?.hasSwitched ? this.#renewal.old : null;
  }

  #canRenew(): boolean {
    this.#isSupported ??= this.#writer.engine.applicationProtocol?.() === renewalProtocol;
    return this.#isSupported;
  }

  receive(datagram: Uint8Array): boolean {
    const renewal = this.#renewal;
    let target = this.#writer;
    if (renewal !== null) {
      const nextByte = (this.#settings.lastIdByte + renewal.next.number) % 256;
      target = getLastDestinationByte(datagram) === nextByte ? renewal.next : renewal.old;
    }
    target.receivedPackets += 1;
    const isValid = target.engine.receive(datagram);
    // The peer closes only the generation that it writes to, and that ends the whole connection.
    if (renewal !== null && (!isValid || target.engine.isDraining())) this.#keepOnly(target);
    return isValid;
  }

  send(out: Uint8Array): number {
    const retiredLength = this.#retiring?.engine.send(out) ?? 0;
    if (retiredLength > 0) return retiredLength;
    const length = this.#writer.engine.send(out);
    if (length > 0) this.#writer.sentPackets += 1;
    return length;
  }

  timeout(): number | null {
    const own = this.#writer.engine.timeout();
    const other = this.#retiring?.engine.timeout() ?? null;
    return own === null || other === null ? (own ?? other) : Math.min(own, other);
  }

  onTimeout(): void {
    this.#writer.engine.onTimeout();
    this.#retiring?.engine.onTimeout();
  }

  keepAlive(): void {
    this.#writer.engine.keepAlive();
    this.#retiring?.engine.keepAlive();
  }

  close(application: boolean, code: number, reason: string): void {
    this.#keepOnly(this.#writer);
    this.#writer.engine.close(application, code, reason);
  }

  isReadable(): boolean {
    return this.#reader.engine.isReadable();
  }

  streamReadable(id: number): boolean {
    return this.#reader.engine.streamReadable(this.#reader.getReceivingId(id));
  }

  /** The receiver calls this for any data that it cannot place, such as the start of a renewal. */
  readableStreams(): number[] {
    const reader = this.#reader;
    const ids: number[] = [];
    for (const wireId of reader.engine.readableStreams()) {
      if (wireId === reader.renewalIn && this.#canRenew()) this.#hasMessage = true;
      else ids.push(reader.getStreamId(wireId));
    }
    return ids;
  }

  streamReceive(id: number, out: Uint8Array): number {
    const reader = this.#reader;
    const length = reader.engine.streamReceive(reader.getReceivingId(id), out);
    this.finished = reader.engine.finished;
    if (length > 0) reader.readBytes += length;
    // After a renewal, the engine knows a stream only once the peer has sent on it again.
    return length === engineGone && this.#writer.number > 0 ? engineNone : length;
  }

  streamSend(id: number, bytes: Uint8Array, fin: boolean): number {
    const writer = this.#writer;
    // A busy stream would otherwise take all of the capacity, and the renewal would never end.
    writer.flushMessages();
    const taken = writer.engine.streamSend(writer.getSendingId(id), bytes, fin);
    if (taken > 0) writer.writtenBytes += taken;
    return taken;
  }

  streamCapacity(id: number): number {
    return this.#writer.engine.streamCapacity(this.#writer.getSendingId(id));
  }

  stats(): EngineStats {
    let { bytesSent, bytesReceived } = this.#past;
    let roundTripMs: number | null = null;
    for (const generation of this.#listGenerations()) {
      const stats = generation.engine.stats();
      bytesSent += stats.bytesSent;
      bytesReceived += stats.bytesReceived;
      if (generation === this.#writer) roundTripMs = stats.roundTripMs;
    }
    return { bytesSent, bytesReceived, roundTripMs };
  }

  lostBytes(): number {
    let { lostBytes } = this.#past;
    for (const { engine } of this.#listGenerations()) lostBytes += engine.lostBytes();
    return lostBytes;
  }
}
