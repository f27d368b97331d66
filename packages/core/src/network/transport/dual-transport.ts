import {
  aFunction,
  aNumber,
  anything,
  aSignal,
  checkArgument,
  checkOptions,
  describeCause,
  hasTransportCode,
  noopLogger,
  parseAddress,
} from "@octopii/common";
import type {
  Connection,
  ConnectOptions,
  Listener,
  ListenOptions,
  Logger,
  RotatingTransport,
  Scheduler,
  TlsCredentials,
  TransportDependencies,
} from "@octopii/interfaces";
import { systemClock, systemScheduler } from "@octopii/system";
import { DualDialer } from "./dual-dialer.ts";
import { IdleConnections } from "./idle-connections.ts";

/** The parts of a {@link DualTransport}, which closes both transports. */
export interface DualTransportDependencies extends TransportDependencies {
  readonly quic: RotatingTransport;
  readonly tcp: RotatingTransport;
  /** Rejects if the native QUIC binary is missing. */
  readonly loadEngine: () => Promise<unknown>;
}

/** How many free UDP ports to try until one is also free for TCP. */
const maxBindAttempts = 16;

/**
 * Listens on QUIC and TCP at one port number, and dials QUIC unless only TCP works. An incoming TCP
 * connection reaches `onConnection` with its first stream; see {@link IdleConnections}.
 */
export class DualTransport implements RotatingTransport {
  /** Dials TCP only. */
  readonly tcp: RotatingTransport;
  readonly #quic: RotatingTransport;
  readonly #loadEngine: () => Promise<unknown>;
  readonly #scheduler: Scheduler;
  readonly #logger: Logger;
  readonly #dialer: DualDialer;
  readonly #quicListeners = new Set<Listener>();
  #loading: Promise<unknown> | null = null;
  #hasQuic = true;
  #closing: Promise<void> | null = null;

  constructor(parts: DualTransportDependencies) {
    const { quic, tcp, clock = systemClock, scheduler = systemScheduler } = parts;
    this.tcp = tcp;
    this.#quic = quic;
    this.#loadEngine = parts.loadEngine;
    this.#scheduler = scheduler;
    this.#logger = parts.logger ?? noopLogger;
    this.#dialer = new DualDialer({ quic, tcp, clock, scheduler, logger: this.#logger });
  }

  async listen(options: ListenOptions): Promise<Listener> {
    checkOptions("listen()", options, { address: anything, onConnection: anything });
    await this.#load();
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await this.#listenOnBoth(options);
      } catch (error) {
        const isRetryable =
          hasTransportCode(error, "OCTOPII_TRANSPORT_ADDRESS_IN_USE") &&
          parseAddress(options.address, { minPort: 0 })?.port === 0;
        if (!isRetryable || attempt === maxBindAttempts) throw error;
      }
    }
  }

  async connect(address: string, options: ConnectOptions = {}): Promise<Connection> {
    checkOptions("connect()", options, { signal: aSignal, timeoutMs: aNumber });
    // Load the native engine before the dials start, or TCP would win the race while it loads.
    await this.#load();
    options.signal?.throwIfAborted();
    if (!this.#hasQuic) return this.tcp.connect(address, options);
    return this.#dialer.connect(address, options);
  }

  async resolve(address: string): Promise<readonly string[]> {
    return this.tcp.resolve?.(address) ?? [address];
  }

  async replaceCredentials(credentials: TlsCredentials): Promise<void> {
    const copy = { ...credentials };
    await this.tcp.replaceCredentials(copy);
    // If QUIC rejects credentials that TCP has accepted, it would keep the old certificate and keep
    // trusting the old authorities. Disable it in that case.
    if (this.#hasQuic)
      await this.#quic.replaceCredentials(copy).catch((error: unknown) => this.#disableQuic(error));
  }

  close(): Promise<void> {
    this.#closing ??= Promise.all([this.#quic.close(), this.tcp.close()]).then(() => undefined);
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #load(): Promise<unknown> {
    this.#loading ??= this.#loadEngine().catch((error: unknown) => this.#disableQuic(error));
    return this.#loading;
  }

  /** Binds UDP first, so that a dialer that reaches the TCP port can also reach the UDP port. */
  async #listenOnBoth(options: ListenOptions): Promise<Listener> {
    let quic: Listener | null = null;
    let quicError: unknown;
    try {
      if (this.#hasQuic) quic = await this.#quic.listen(options);
    } catch (error) {
      if (
        !hasTransportCode(
          error,
          "OCTOPII_TRANSPORT_INVALID_CONFIGURATION",
          "OCTOPII_TRANSPORT_UNREACHABLE",
        )
      )
        throw error;
      quicError = error;
    }
    checkArgument("listen()", "options.onConnection", options?.onConnection, aFunction);
    const idle = new IdleConnections(options.onConnection, this.#scheduler);
    const closeQuic = async (): Promise<void> => {
      if (quic === null) return;
      this.#quicListeners.delete(quic);
      await quic.close();
    };
    if (quic !== null) this.#quicListeners.add(quic);
    try {
      const tcp = await this.tcp.listen({
        address: quic?.address ?? options.address,
        onConnection: (connection) => idle.add(connection, this.#hasQuic),
      });
      // TCP accepts the address and the credentials, so the failure is specific to QUIC.
      if (quicError !== undefined) await this.#disableQuic(quicError);
      const close = async (): Promise<void> => {
        idle.close();
        await Promise.all([closeQuic(), tcp.close()]);
      };
      return { address: tcp.address, close };
    } catch (error) {
      await closeQuic();
      throw error;
    }
  }

  async #disableQuic(error: unknown): Promise<void> {
    if (!this.#hasQuic || this.#closing !== null) return;
    this.#hasQuic = false;
    this.#logger.warn({ reason: describeCause(error) }, "QUIC is unavailable; using TCP");
    await Promise.all(Array.from(this.#quicListeners, (listener) => listener.close()));
  }
}
