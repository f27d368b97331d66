import type { Clock } from "@octopii/interfaces";
import type { EngineConnection } from "../dependencies.ts";
import { basePayloadBytes } from "../wire/packet.ts";
import type { RenewalMessage } from "../wire/renewal.ts";
import { Generation } from "./generation.ts";

/** What a connection needs to replace its keys. */
export interface RenewalSettings {
  readonly accepted: boolean;
  readonly clock: Clock;
  readonly idleTimeoutMs: number;
  /** How many packets one key may encrypt. */
  readonly maxKeyPackets: number;
  /** The last byte of the first local connection ID. Each generation adds 1 to it. */
  readonly lastIdByte: number;
  /** Creates the engine of a later generation, whose connection ID ends with the given byte. */
  createEngine(lastIdByte: number): EngineConnection;
}

const empty = new Uint8Array(0);

/**
 * Moves a connection's streams from one generation to the next.
 *
 * 1. The two sides run a new handshake inside the old generation's renewal stream. That stream is
 *    authenticated and reliable, so the new keys belong to the same peer, and the handshake needs
 *    no timers, no Retry and no listener.
 * 2. Each side then writes only to the new generation, and sends the total of the bytes that it
 *    wrote to the old one. The server does so first, because it finishes the handshake last.
 * 3. Each side reads only the old generation until it has read that total. The bytes of every
 *    stream therefore stay in order. It then reads the new one, and reports that it has drained.
 * 4. The old generation retransmits lost data until the peer has drained, and is then dropped.
 */
export class Renewal {
  readonly old: Generation;
  readonly next: Generation;
  /** Whether this side writes to {@link next}. */
  hasSwitched = false;
  /** Whether this side reads from {@link next}. */
  hasDrained = false;
  readonly #settings: RenewalSettings;
  #pingedAt: number;

  constructor(old: Generation, settings: RenewalSettings) {
    const number = old.number + 1;
    const engine = settings.createEngine((settings.lastIdByte + number) % 256);
    this.old = old;
    this.next = new Generation(number, engine, settings.accepted);
    this.#settings = settings;
    this.#pingedAt = settings.clock.now();
    if (!settings.accepted) this.#queueHandshake();
  }

  get isFinished(): boolean {
    return this.hasDrained && this.old.isPeerDrained;
  }

  /** Whether the old generation has ended without data that this side still needs. */
  get isLost(): boolean {
    return !this.hasDrained && this.old.engine.isClosed() && !this.old.engine.isReadable();
  }

  /** Handles a message that arrived on `source`. Returns a description of a failure, or null. */
  receive(source: Generation, message: RenewalMessage): string | null {
    const { old, next } = this;
    if (message.type === "drained" && source === next && this.hasSwitched) {
      old.isPeerDrained = true;
    } else if (message.type === "switch" && source === old && next.engine.isEstablished()) {
      old.peerWrittenBytes = message.writtenBytes;
      this.#switch();
    } else if (message.type === "handshake" && source === old) {
      if (!next.engine.receive(message.datagram)) return "the new handshake failed";
      if (!this.hasSwitched) this.#queueHandshake();
      if (this.#settings.accepted && next.engine.isEstablished()) this.#switch();
    } else return `unexpected ${message.type} message`;
    return null;
  }

  /** Moves to reading the new generation once the old one is empty. Returns whether it did. */
  tryDrain(): boolean {
    if (this.hasDrained || this.old.readBytes !== this.old.peerWrittenBytes) return false;
    this.hasDrained = true;
    this.next.queueMessage({ type: "drained" });
    return true;
  }

  /**
   * A renewal can wait long for an application that does not read. Traffic on the new generation
   * suppresses the connection's keep-alives, so the old one would reach its idle timeout.
   */
  keepOldAlive(): void {
    const now = this.#settings.clock.now();
    if (now - this.#pingedAt < this.#settings.idleTimeoutMs / 4) return;
    this.#pingedAt = now;
    this.old.engine.keepAlive();
  }

  #queueHandshake(): void {
    const buffer = new Uint8Array(basePayloadBytes);
    for (;;) {
      const length = this.next.engine.send(buffer);
      if (length === 0) return;
      this.old.queueMessage({ type: "handshake", datagram: buffer.subarray(0, length) });
    }
  }

  #switch(): void {
    if (this.hasSwitched) return;
    this.hasSwitched = true;
    this.old.queueMessage({ type: "switch", writtenBytes: this.old.writtenBytes });
    // The connection measures its capacity on the control stream, which must therefore exist.
    const controlId = this.#settings.accepted ? 3 : 2;
    this.next.engine.streamSend(this.next.getSendingId(controlId), empty, false);
  }
}
