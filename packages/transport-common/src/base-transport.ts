import { noopLogger } from "@octopii/common";
import type {
  Connection,
  ConnectOptions,
  TlsCredentials,
  TransportDependencies,
} from "@octopii/interfaces";
import { systemClock, systemRandom, systemScheduler } from "@octopii/system";
import { isWildcard } from "./address.js";
import type { BaseConnection } from "./base-connection.js";
import type { SharedConfig, TransportContext } from "./context.js";
import { validateCredentials } from "./credentials.js";
import { Dial } from "./dial.js";

/** Implements `connect()` and `close()` for both transports. Subclasses manage the sockets. */
export abstract class BaseTransport<Config extends SharedConfig, C extends BaseConnection> {
  readonly context: TransportContext<Config>;
  readonly #dials = new Set<Dial<C>>();
  #closing: Promise<void> | null = null;

  constructor(
    settings: Pick<TransportContext<Config>, "network" | "createError" | "config">,
    dependencies: TransportDependencies,
  ) {
    this.context = {
      ...settings,
      clock: dependencies.clock ?? systemClock,
      scheduler: dependencies.scheduler ?? systemScheduler,
      random: dependencies.random ?? systemRandom,
      logger: dependencies.logger ?? noopLogger,
    };
  }

  /** Starts the connection attempts of `dial`. An exception fails the dial. */
  protected abstract startDial(dial: Dial<C>): void;
  /** Closes every listener and connection. Called once. */
  protected abstract closeSockets(): Promise<void>;

  connect(address: string, options: ConnectOptions = {}): Promise<Connection> {
    const { signal, timeoutMs = this.context.config.connectTimeoutMs } = options;
    if (signal?.aborted) return Promise.reject(signal.reason);
    if (!(Number.isFinite(timeoutMs) && timeoutMs > 0))
      return Promise.reject(
        new RangeError(`timeoutMs must be greater than 0, but got ${timeoutMs}.`),
      );
    if (this.isClosed) return Promise.reject(this.createClosedError());
    const dial: Dial<C> = new Dial(this.context, address, { signal, timeoutMs }, () =>
      this.#dials.delete(dial),
    );
    this.#dials.add(dial);
    try {
      this.startDial(dial);
    } catch (error) {
      dial.fail(error);
    }
    return dial.result;
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  #close(): Promise<void> {
    for (const dial of this.#dials) dial.fail(this.createClosedError());
    return this.closeSockets();
  }

  /** Whether {@link close} has been called. */
  protected get isClosed(): boolean {
    return this.#closing !== null;
  }

  /** @throws `TRANSPORT_CLOSED` after {@link close}. */
  protected checkOpen(): void {
    if (this.isClosed) throw this.createClosedError();
  }

  /** @throws `INVALID_ADDRESS` if `host`, the host of `address`, is a wildcard. */
  protected checkDialable(address: string, host: string): void {
    if (!isWildcard(host)) return;
    const message = `Cannot connect to the wildcard address '${address}'. Use the address of a specific interface.`;
    throw this.context.createError("INVALID_ADDRESS", message);
  }

  /**
   * Validates `credentials`, then calls `create` to load them into the TLS library.
   * @throws `INVALID_CREDENTIALS`, or the system error if the key log file cannot be opened.
   */
  protected loadCredentials<T>(
    credentials: TlsCredentials,
    create: (normalized: TlsCredentials) => T,
  ): T {
    const { createError } = this.context;
    const normalized = validateCredentials(credentials, createError);
    try {
      return create(normalized);
    } catch (cause) {
      // The key log is the only file that is opened here.
      if ((cause as NodeJS.ErrnoException).syscall === "open") throw cause;
      const message =
        "The TLS library rejected the credentials. Issue them with @octopii/certificates.";
      throw createError("INVALID_CREDENTIALS", message, { cause });
    }
  }

  protected createClosedError(): Error {
    return this.context.createError(
      "TRANSPORT_CLOSED",
      "The transport is closed. Create a new one.",
    );
  }

  /** Wraps the system error from binding a socket to `address`. */
  protected createBindError(address: string, cause: unknown): Error {
    const { code } = cause as NodeJS.ErrnoException;
    const options = { cause, details: { address } };
    if (code === "EADDRINUSE") {
      const message = `${address} is in use by another socket. Stop the process that owns it, or listen on another port (0 picks a free one).`;
      return this.context.createError("ADDRESS_IN_USE", message, options);
    }
    const message = `Cannot bind to ${address}: ${String(code)}. Check that the address belongs to this machine and that the process has permission to use it.`;
    return this.context.createError("ADDRESS_UNUSABLE", message, options);
  }
}
