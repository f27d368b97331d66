import type { Socket } from "node:net";
import type { DetailedPeerCertificate, TLSSocket } from "node:tls";
import { markAsUntransferable } from "node:worker_threads";
import { formatAddress } from "@octopii/common";
import type { TlsFailure, TlsSocket } from "../dependencies.js";
import type { BufferPool } from "./buffer-pool.js";
import { describeFailure, describeProblem } from "./tls-errors.js";

/** The most writes in flight: one in the kernel and a few queued behind it. */
const maxWrites = 4;
/** Writes up to this size are copied, which frees the pooled buffer immediately. */
const copyBelowBytes = 4 * 1024;
/** Writes up to this size are copied byte by byte. */
const maxLoopCopyBytes = 256;
const maxChain = 10;

/** Constructor options of {@link NodeTlsSocket}. */
export interface SocketOptions {
  readonly remoteAddress: string;
  readonly applicationProtocol: string;
  readonly pool: BufferPool;
}

/**
 * A {@link TlsSocket} based on `node:tls`. An incoming connection has only its TCP socket until the
 * handshake completes.
 */
export class NodeTlsSocket implements TlsSocket {
  readonly remoteAddress: string;
  onSecure: ((problem: string | null) => void) | null = null;
  onDrain: (() => void) | null = null;
  onData: ((bytes: Uint8Array) => void) | null = null;
  onClose: ((failure: TlsFailure | null) => void) | null = null;
  readonly #options: SocketOptions;
  #tcp: Socket;
  #tls: TLSSocket | null = null;
  #writes = 0;
  #needsDrain = false;
  #failure: TlsFailure | null = null;

  /** @param socket - the TCP socket of an accepted connection, or the TLS socket of a dial. */
  constructor(socket: Socket, options: SocketOptions) {
    this.#options = options;
    this.#tcp = socket;
    this.remoteAddress = options.remoteAddress;
    socket.on("error", (error) => this.fail(error));
    socket.on("close", () => this.#closed());
  }

  /** Records why the socket will close. The first failure wins. */
  fail(error: Error): void {
    this.#failure ??= describeFailure(error);
  }

  /** Called when the TLS handshake completes. */
  completeHandshake(tls: TLSSocket): void {
    this.#tls = tls;
    if (tls !== this.#tcp) {
      tls.on("error", (error) => this.fail(error));
      tls.on("close", () => this.#tcp.destroy());
    }
    const { applicationProtocol } = this.#options;
    if (
      tls.alpnProtocol !== applicationProtocol ||
      tls.getProtocol() !== "TLSv1.3" ||
      tls.isSessionReused()
    ) {
      this.fail(new Error(`the peer does not support ${applicationProtocol} over TLS 1.3`));
      this.destroy();
      return;
    }
    tls.on("data", (bytes: Uint8Array) => {
      // Streams share this buffer. Posting one stream's data to a worker must not detach the rest.
      markAsUntransferable(bytes.buffer);
      this.onData?.(bytes);
    });
    this.onSecure?.(describeProblem(tls));
  }

  peerChain(): readonly Uint8Array[] {
    const chain: Uint8Array[] = [];
    // On a client socket in Node.js 20, `getPeerX509Certificate` returns a different certificate on
    // each call, so it cannot be used.
    let certificate: Partial<DetailedPeerCertificate> | undefined =
      this.#tls?.getPeerCertificate(true);
    while (certificate?.raw !== undefined && chain.length < maxChain) {
      chain.push(new Uint8Array(certificate.raw));
      // The root certificate is its own issuer.
      certificate =
        certificate.issuerCertificate === certificate ? undefined : certificate.issuerCertificate;
    }
    return chain;
  }

  acquire(): Uint8Array | null {
    if (this.#writes < maxWrites) return this.#options.pool.acquire();
    this.#needsDrain = true;
    return null;
  }

  release(buffer: Uint8Array): void {
    this.#options.pool.release(buffer);
  }

  send(buffer: Uint8Array, length: number): void {
    const { pool } = this.#options;
    const tls = this.#tls;
    if (tls === null || !tls.writable) {
      pool.release(buffer);
      return;
    }
    this.#writes += 1;
    if (length <= copyBelowBytes) {
      tls.write(copyPrefix(buffer, length), this.#written);
      pool.release(buffer);
      return;
    }
    tls.write(buffer.subarray(0, length), () => {
      pool.release(buffer);
      this.#written();
    });
  }

  readonly #written = (): void => {
    this.#writes -= 1;
    if (!this.#needsDrain || this.#writes > maxWrites / 2) return;
    this.#needsDrain = false;
    this.onDrain?.();
  };

  end(): void {
    this.#tls?.end();
  }

  destroy(): void {
    this.#tls?.destroy();
    this.#tcp.destroy();
  }

  #closed(): void {
    const { onClose } = this;
    this.onClose = null;
    onClose?.(this.#failure);
  }
}

/** Copies the first `length` bytes of `buffer`. */
function copyPrefix(buffer: Uint8Array, length: number): Uint8Array {
  const copy = Buffer.allocUnsafe(length);
  // For a small message, creating a view costs more than copying.
  if (length > maxLoopCopyBytes) copy.set(buffer.subarray(0, length));
  else for (let i = 0; i < length; i += 1) copy[i] = buffer[i] ?? 0;
  return copy;
}

/** Returns the peer's address, or an empty string if the socket is already closed. */
export function getRemoteAddress(socket: Socket): string {
  const { remoteAddress, remotePort } = socket;
  if (remoteAddress === undefined || remotePort === undefined) return "";
  return formatAddress(remoteAddress.replace(/^::ffff:/, ""), remotePort);
}
