import type { Stream } from "@octopii/interfaces";
import type { InstallSnapshot } from "@octopii/raft";
import { interrupted, SnapshotError } from "../../types/snapshot-error.js";
import { FrameSource } from "../framing/frame-source.js";
import { decodeResponse, maxDataBytes, maxFrameBytes, SnapshotEncoder } from "./snapshot-frames.js";

/** Sends one snapshot to a peer. */
export class SnapshotSender {
  readonly #stream: Stream;
  readonly #peerName: string;
  readonly #source: FrameSource;
  /** Settles when the peer responds or the transfer fails. */
  readonly #response: Promise<void>;
  #isFinished = false;
  #isEnded = false;
  #isAccepted = false;
  /** Ends the pending wait once the transfer is over. */
  #interrupt: (() => void) | null = null;

  constructor(stream: Stream, peerName: string) {
    this.#stream = stream;
    this.#peerName = peerName;
    this.#source = new FrameSource(stream, maxFrameBytes);
    stream.onClose = ({ error }) => {
      const how = error === null ? "" : ` (${error.by}, code ${error.code})`;
      this.#source.closed(
        interrupted(`The stream to ${peerName} closed${how} before the response arrived.`),
      );
    };
    this.#response = this.#readResponse();
    const over = (): void => {
      this.#isFinished = true;
      this.#interrupt?.();
    };
    this.#response.then(over, over);
  }

  /**
   * Sends the snapshot, stopping early if the peer responds first. Resolves when the peer has
   * accepted it. Reads from `chunks` only when the stream has capacity.
   */
  async send(message: InstallSnapshot, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const iterator = chunks[Symbol.asyncIterator]();
    let isDone = false;
    try {
      const encoder = new SnapshotEncoder();
      await this.#write(encoder.message(message));
      while (!this.#isFinished) {
        const next = await this.#unlessFinished(iterator.next());
        isDone = next?.done === true;
        if (next === null || next.done === true) break;
        await this.#writeData(encoder, next.value);
      }
      if (isDone && (await this.#write(encoder.end()))) this.#end();
    } finally {
      // Not awaited: if the source is stuck in `next`, `return` would hang too.
      if (!isDone) iterator.return?.().catch(() => undefined);
    }
    await this.#response;
    this.#isAccepted = true;
  }

  /** Fails the transfer with `reason`, unless the response has already arrived. */
  abort(reason: unknown): void {
    this.#source.fail(reason);
  }

  /** Releases the stream, resetting it if the transfer is incomplete. */
  close(): void {
    this.#stream.onClose = null;
    this.#stream.onReadable = null;
    this.#stream.onDrain = null;
    this.abort(interrupted("The snapshot transfer was closed."));
    if (!this.#isEnded || !this.#isAccepted) this.#stream.reset(0);
    this.#stream.stop(0);
  }

  #end(): void {
    this.#isEnded = true;
    this.#stream.end();
  }

  async #readResponse(): Promise<void> {
    const frame = await this.#source.next();
    if (frame === null)
      throw interrupted(`${this.#peerName} ended the snapshot stream without a response.`);
    const rejection = decodeResponse(frame);
    if (rejection === null) return;
    const message = `${this.#peerName} rejected the snapshot: ${rejection}`;
    throw new SnapshotError("OCTOPII_CORE_SNAPSHOT_REJECTED", message, {
      details: {
        peer: this.#peerName,
        reason: rejection,
      },
    });
  }

  async #writeData(encoder: SnapshotEncoder, data: Uint8Array): Promise<void> {
    for (let at = 0; at < data.length && !this.#isFinished; at += maxDataBytes) {
      await this.#write(encoder.data(data.subarray(at, at + maxDataBytes)));
    }
  }

  /**
   * Writes a frame and waits for capacity.
   * @returns False if the peer has stopped reading; its response says reason.
   */
  async #write(chunks: readonly Uint8Array[]): Promise<boolean> {
    let hasRoom = true;
    try {
      for (const chunk of chunks) hasRoom = this.#stream.write(chunk) && hasRoom;
    } catch {
      await this.#unlessFinished(this.#response);
      return false;
    }
    if (!hasRoom) await this.#unlessFinished(this.#drained());
    return !this.#isFinished;
  }

  #drained(): Promise<void> {
    return new Promise((resolve) => {
      this.#stream.onDrain = resolve;
    });
  }

  /**
   * Resolves with the result of `work`, or null if the transfer ends first. Unlike `Promise.race`,
   * it leaks no reactions on a long-lived promise.
   */
  #unlessFinished<Value>(work: Promise<Value>): Promise<Value | null> {
    return new Promise((resolve, reject) => {
      this.#interrupt = () => resolve(null);
      if (this.#isFinished) resolve(null);
      work.then(resolve, reject);
    });
  }
}
