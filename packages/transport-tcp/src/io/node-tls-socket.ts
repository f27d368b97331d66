import type { Socket } from "node:net";
import type { DetailedPeerCertificate, TLSSocket } from "node:tls";
import { markAsUntransferable } from "node:worker_threads";
import { formatAddress, freeBuffer, freeBytes, minFreedBytes } from "@octopii/common";
import type { RawSocket } from "@octopii/system";
import type { TlsFailure, TlsSocket } from "../dependencies.ts";

/** The most writes in flight: one in the kernel and a few queued behind it. */
const maxWrites = 4;
/**
 * Further writes are accepted below this many queued bytes. Node.js completes writes only at the
 * end of a turn, so small messages would otherwise wait for extra turns on an idle link.
 */
const minBackpressureBytes = 64 * 1024;
/** Below this average size, joining chunks costs less than passing each one to Node.js. */
const joinBelowBytes = 2 * 1024;
const maxChain = 10;
/** Node.js allocates a buffer for each received TLS record, and does not use it again. */
const ownsRecords = process.versions.bun === undefined;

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
  readonly #applicationProtocol: string;
  #tcp: RawSocket;
  #tls: TLSSocket | null = null;
  #writes = 0;
  #needsDrain = false;
  #failure: TlsFailure | null = null;

  /** @param socket - the TCP socket of an accepted connection, or the TLS socket of a dial. */
  constructor(socket: RawSocket, remoteAddress: string, applicationProtocol: string) {
    this.#applicationProtocol = applicationProtocol;
    this.#tcp = socket;
    this.remoteAddress = remoteAddress;
    socket.on("error", (error) => this.fail(error));
    socket.once("close", () => this.onClose?.(this.#failure));
  }

  get isSilent(): boolean {
    return this.#tcp.bytesRead === 0;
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
    // A resumed session is refused too, because its handshake verifies no certificate.
    if (
      tls.alpnProtocol !== this.#applicationProtocol ||
      tls.getProtocol() !== "TLSv1.3" ||
      tls.isSessionReused()
    ) {
      this.fail(new Error(`the peer does not support ${this.#applicationProtocol} over TLS 1.3`));
      this.destroy();
      return;
    }
    tls.on("data", (bytes: Uint8Array) => {
      // Several streams may keep views of a small record, and a transfer would empty all of them.
      if (bytes.length < minFreedBytes) markAsUntransferable(bytes.buffer);
      this.onData?.(bytes);
      if (ownsRecords) freeBytes(bytes);
    });
    this.onSecure?.(describeProblem(tls));
  }

  peerChain(): readonly Uint8Array[] {
    const chain: Uint8Array[] = [];
    // In Node.js 26.0, `getPeerX509Certificate` returns the whole chain only on its first call, so
    // it cannot be used.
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

  send(chunks: readonly Uint8Array[], length: number, spent?: readonly ArrayBufferLike[]): boolean {
    const tls = this.#tls;
    if (tls === null || !tls.writable) return true;
    this.#writes += 1;
    const written = spent === undefined ? this.#written : () => this.#freeWritten(spent);
    if (length < joinBelowBytes * chunks.length) tls.write(Buffer.concat(chunks, length), written);
    else {
      tls.cork();
      for (const [i, chunk] of chunks.entries())
        tls.write(chunk, i === chunks.length - 1 ? written : undefined);
      tls.uncork();
    }
    this.#needsDrain = this.#writes >= maxWrites && tls.writableLength >= minBackpressureBytes;
    return !this.#needsDrain;
  }

  #freeWritten(spent: readonly ArrayBufferLike[]): void {
    // A destroyed socket completes its writes in any order, so an earlier one may still run.
    if (this.#tls?.destroyed === false) for (const buffer of spent) freeBuffer(buffer);
    this.#written();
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
}

/** Returns the peer's address, or an empty string if the socket is already closed. */
export function getRemoteAddress(socket: Socket): string {
  const { remoteAddress, remotePort } = socket;
  if (remoteAddress === undefined || remotePort === undefined) return "";
  return formatAddress(remoteAddress.replace(/^::ffff:/, ""), remotePort);
}

const unknownAuthority = "unknown authority: the certificate is not signed by a trusted authority";

/** Descriptions of OpenSSL's certificate verification errors. */
const certificateProblems: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: "certificate expired",
  CERT_NOT_YET_VALID: "certificate not yet valid; check the clocks of both machines",
  DEPTH_ZERO_SELF_SIGNED_CERT: "unknown authority: the certificate is self-signed",
  SELF_SIGNED_CERT_IN_CHAIN: unknownAuthority,
  UNABLE_TO_GET_ISSUER_CERT: "no certificate was presented, or its authority is unknown",
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: unknownAuthority,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: unknownAuthority,
  CERT_SIGNATURE_FAILURE: unknownAuthority,
  INVALID_PURPOSE: "unsupported certificate: its key usage does not allow this role",
  CERT_REVOKED: "certificate revoked",
};

/** Returns why OpenSSL rejected the peer's chain, without a trailing period, or null. */
function describeProblem(socket: TLSSocket): string | null {
  if (socket.authorized) return null;
  const code = String(socket.authorizationError ?? "unknown");
  return certificateProblems[code] ?? `certificate not acceptable (${code})`;
}

/** The alerts with which a peer rejects our certificate or the proof of owning its key. */
const identityAlert =
  /ALERT_(?:BAD_CERTIFICATE|UNSUPPORTED_CERTIFICATE|CERTIFICATE_\w+|UNKNOWN_CA|ACCESS_DENIED|DECRYPT_ERROR)/;
const alert = /ALERT_([A-Z_]+)|(NO_APPLICATION_PROTOCOL|UNSUPPORTED_PROTOCOL|WRONG_VERSION_NUMBER)/;

/** Converts a socket error to a {@link TlsFailure}. */
function describeFailure(error: Error): TlsFailure {
  const { code = "" } = error as NodeJS.ErrnoException;
  const name = alert.exec(code)?.slice(1).find(Boolean);
  const message =
    name !== undefined
      ? `TLS alert ${name.toLowerCase().replaceAll("_", " ")}`
      : code === "ECONNRESET"
        ? "the connection was reset"
        : error.message || String(code);
  return {
    isIdentityRejected: identityAlert.test(code),
    code,
    message: message.replace(/\.$/, ""),
    cause: error,
  };
}
