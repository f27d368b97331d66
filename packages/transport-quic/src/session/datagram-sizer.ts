import type { EngineConnection } from "../dependencies.ts";
import { basePayloadBytes, fullDatagramBytes } from "../wire/packet.ts";

/** The range for the number of full base datagrams that precede an attempt with large ones. */
const minBackoffDatagrams = 32;
const maxBackoffDatagrams = 2 ** 19;
const backoffFactor = 4;
/** The large datagrams between two checks for loss. A check costs nearly as much as a datagram. */
const checkDatagrams = 16;
/** The same after a timer, because sparse traffic waits a probe timeout for each lost datagram. */
const timerCheckDatagrams = 3;

/**
 * Chooses between the base size, which every path carries, and the connection's largest datagrams.
 * A connection starts at the base size, and leaves it only after it has filled some datagrams.
 *
 * A path can start to drop large datagrams at any time, in either direction (RFC 8899 §4.3). The
 * engine would retransmit their data in large datagrams forever. Two rules prevent that:
 *
 * 1. The burst after a timer has the base size. The engine's timeout probes therefore arrive, and
 *    their acknowledgement makes it count the earlier packets as lost.
 * 2. Once the lost bytes reach half of those in large datagrams, the connection returns to the
 *    base size, and tries again after an exponential backoff.
 *
 * Timeouts alone cannot decide. They never occur while small packets keep being acknowledged, and
 * they occur without any loss in a busy process.
 */
export class DatagramSizer {
  readonly #engine: Pick<EngineConnection, "lostBytes">;
  readonly #maxBytes: number;
  #isLarge = false;
  #hasTimerFired = false;
  #backoffDatagrams = minBackoffDatagrams;
  /** The full base datagrams, or else the large ones, since the last check. */
  #sent = 0;
  #sentBytes = 0;
  #lostAtCheck = 0;

  constructor(engine: Pick<EngineConnection, "lostBytes">, maxBytes: number) {
    this.#engine = engine;
    this.#maxBytes = maxBytes;
  }

  recordTimer(): void {
    this.#hasTimerFired = true;
  }

  recordSent(bytes: number): void {
    // At the base size, only a datagram near that limit ("full") shows a need for larger ones. At
    // the large size, only a datagram above the base size tests the path.
    if (this.#isLarge ? bytes <= basePayloadBytes : bytes < fullDatagramBytes) return;
    this.#sent += 1;
    this.#sentBytes += bytes;
  }

  /** Returns the size limit for the datagrams of the next burst. */
  startBurst(): number {
    const isAfterTimer = this.#hasTimerFired;
    this.#hasTimerFired = false;
    const interval = isAfterTimer ? timerCheckDatagrams : checkDatagrams;
    if (this.#sent >= (this.#isLarge ? interval : this.#backoffDatagrams)) this.#check();
    return this.#isLarge && !isAfterTimer ? this.#maxBytes : basePayloadBytes;
  }

  #check(): void {
    const lostBytes = this.#engine.lostBytes() - this.#lostAtCheck;
    if (!this.#isLarge) this.#isLarge = true;
    else if (2 * lostBytes < this.#sentBytes)
      this.#backoffDatagrams = Math.max(minBackoffDatagrams, this.#backoffDatagrams - this.#sent);
    else {
      this.#isLarge = false;
      // Losses are counted late, so earlier checks have subtracted these datagrams as delivered.
      const backoff = backoffFactor * (this.#backoffDatagrams + lostBytes / this.#maxBytes);
      this.#backoffDatagrams = Math.min(maxBackoffDatagrams, backoff);
    }
    this.#lostAtCheck += lostBytes;
    this.#sent = 0;
    this.#sentBytes = 0;
  }
}
