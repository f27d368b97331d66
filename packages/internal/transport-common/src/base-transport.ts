import {
  aFunction,
  aNumber,
  anything,
  aSignal,
  aString,
  checkArgument,
  checkOptions,
  describeCause,
  formatAddress,
  type HostPort,
  hasTransportCode,
  isLoopback,
  isSocketPath,
  noopLogger,
  objectOrEmpty,
  parseAddress,
  TransportError,
} from "@octopii/common";
import type {
  Connection,
  ConnectOptions,
  ListenOptions,
  Logger,
  ResolvedHost,
  ResolveHost,
  Timer,
  TlsCredentials,
  TlsTransportConfig,
  TransportDependencies,
} from "@octopii/interfaces";
import { systemClock, systemRandom, systemResolveHost, systemScheduler } from "@octopii/system";
import type { BaseConnection } from "./base-connection.ts";
import type { TransportContext } from "./context.ts";
import { validateCredentials } from "./credentials.ts";
import { Dial } from "./dial.ts";
import { TrustStore } from "./trust-store.ts";
import { watchExpiry } from "./watch-expiry.ts";

/** The limit of macOS, which is the lowest. A longer path fails there with EINVAL. */
const maxSocketPathBytes = 103;

/** Implements `connect()` and `close()` for both transports. Subclasses manage the sockets. */
export abstract class BaseTransport<Config extends TlsTransportConfig, C extends BaseConnection> {
  readonly context: TransportContext<Config>;
  /** The sockets that are being opened. `closeSockets` waits for them. */
  protected readonly openings: Set<Promise<unknown>> = new Set();
  readonly #dials = new Set<Dial<C>>();
  readonly #resolveHost: ResolveHost;
  /** Retries share a pending lookup instead of queueing behind it. */
  readonly #lookups = new Map<
    string,
    { result: ReturnType<ResolveHost>; abort: AbortController }
  >();
  readonly #givenLogger: Logger | undefined;
  /** The certificate that new connections present. */
  #certificate: string;
  /** Null until the first use or rotation, which validates the credentials. */
  #expiryWatch: Timer | null = null;
  #closing: Promise<void> | null = null;

  constructor(
    settings: Pick<TransportContext<Config>, "network" | "config">,
    dependencies: TransportDependencies,
  ) {
    this.#resolveHost = dependencies.resolveHost ?? systemResolveHost;
    this.#givenLogger = dependencies.logger;
    this.#certificate = settings.config.credentials.certificate;
    this.context = {
      ...settings,
      clock: dependencies.clock ?? systemClock,
      scheduler: dependencies.scheduler ?? systemScheduler,
      random: dependencies.random ?? systemRandom,
      logger: dependencies.logger ?? noopLogger,
      trust: new TrustStore(settings.config.credentials.authorities),
    };
  }

  /** Loads the TLS library and the credentials, unless they are loaded. */
  protected abstract prepare(): Promise<unknown>;
  /** Connects to one IP address and adds the connection to `dial`, unless it has settled. */
  protected abstract startAttempt(dial: Dial<C>, remote: ResolvedHost, port: number): Promise<void>;
  /** Closes every listener and connection. Called once. */
  protected abstract closeSockets(): Promise<void>;

  async connect(address: string, options: ConnectOptions = {}): Promise<Connection> {
    checkOptions("connect()", options, { signal: aSignal, timeoutMs: aNumber });
    const { signal, timeoutMs = this.context.config.connectTimeoutMs } = options;
    signal?.throwIfAborted();
    if (!(Number.isFinite(timeoutMs) && timeoutMs > 0))
      throw new RangeError(`timeoutMs must be greater than 0, but got ${timeoutMs}.`);
    this.checkOpen();
    const dial: Dial<C> = new Dial(this.context, address, { signal, timeoutMs }, () =>
      this.#dials.delete(dial),
    );
    this.#dials.add(dial);
    this.#dial(dial).catch((error: unknown) => dial.fail(error));
    return dial.result;
  }

  async resolve(address: string): Promise<readonly string[]> {
    const { host, port } = this.#parse(address, 1);
    return (await this.#resolve(host)).map((one) => formatAddress(one.host, port));
  }

  /** Parses `host:port`. On TCP, a socket path becomes the host, with port 0. */
  #parse(address: string, minPort: 0 | 1): HostPort {
    if (this.context.network !== "TCP" || !isSocketPath(address))
      return parseSocketAddress(address, minPort);
    const { length } = new TextEncoder().encode(address);
    if (length <= maxSocketPathBytes) return { host: address, port: 0 };
    const message = `The socket path '${address}' has ${length} bytes, but the limit is ${maxSocketPathBytes}. Use a shorter or relative path, or a symbolic link to its directory.`;
    throw new TransportError("OCTOPII_TRANSPORT_INVALID_CONFIGURATION", message);
  }

  #watchExpiry(): void {
    if (this.isClosed) return;
    this.#expiryWatch?.cancel();
    this.#expiryWatch = watchExpiry(this.#certificate, this.context.clock, this.#givenLogger);
  }

  async #dial(dial: Dial<C>): Promise<void> {
    checkArgument("connect()", "address", dial.address, aString);
    const { host, port } = this.#parse(dial.address, 1);
    await this.prepare();
    if (this.#expiryWatch === null) this.#watchExpiry();
    dial.isResolving = true;
    const remotes = await this.#resolve(host);
    dial.isResolving = false;
    dial.tryEach(remotes, async (remote) => {
      if (!isWildcard(remote.host)) return this.startAttempt(dial, remote, port);
      const message = `Cannot connect to the wildcard address '${dial.address}'. Use the address of a specific interface.`;
      throw new TransportError("OCTOPII_TRANSPORT_INVALID_CONFIGURATION", message);
    });
  }

  /**
   * Calls `open` with the first IP address of `address` that belongs to this machine. Loopback
   * addresses come last, because peers on other machines cannot reach them.
   * @param open - rejects with the result of {@link createBindError}.
   */
  protected async bind<T>(
    address: string,
    open: (local: ResolvedHost, port: number) => Promise<T>,
  ): Promise<T> {
    this.checkOpen();
    const { host, port } = this.#parse(address, 0);
    await this.prepare();
    if (this.#expiryWatch === null) this.#watchExpiry();
    const rank = (one: ResolvedHost): number => Number(isLoopback(one.host));
    let failure: unknown;
    const locals = [...(await this.#resolve(host))].sort((a, b) => rank(a) - rank(b));
    // `[::]` means all interfaces, also on a machine without IPv6.
    if (host === "::") locals.push({ host: "0.0.0.0", family: 4 });
    for (const local of locals) {
      this.checkOpen();
      try {
        return await open(local, port);
      } catch (error) {
        if (!hasTransportCode(error, "OCTOPII_TRANSPORT_INVALID_CONFIGURATION")) throw error;
        failure ??= error;
      }
    }
    throw failure;
  }

  /** Keeps `opening` in {@link openings} until it settles. */
  protected trackOpening<T>(opening: Promise<T>): Promise<T> {
    this.openings.add(opening);
    return opening.finally(() => this.openings.delete(opening));
  }

  async #resolve(host: string): ReturnType<ResolveHost> {
    this.checkOpen();
    if (isSocketPath(host)) return [{ host, family: 4 }];
    try {
      const pending = this.#lookups.get(host);
      if (pending !== undefined) return await pending.result;
      const abort = new AbortController();
      const result = this.#resolveHost(host, abort.signal);
      this.#lookups.set(host, { result, abort });
      return await result;
    } catch (cause) {
      this.checkOpen();
      const message = `Cannot resolve the host name '${host}': ${describeCause(cause)}. Check its spelling and the DNS configuration.`;
      throw new TransportError("OCTOPII_TRANSPORT_UNREACHABLE", message, {
        cause,
        details: { host },
      });
    } finally {
      this.#lookups.delete(host);
    }
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #close(): Promise<void> {
    this.#expiryWatch?.cancel();
    for (const dial of this.#dials) dial.fail(this.createClosedError());
    for (const { abort } of this.#lookups.values()) abort.abort();
    return this.closeSockets();
  }

  /** Whether {@link close} has been called. */
  protected get isClosed(): boolean {
    return this.#closing !== null;
  }

  protected checkListenOptions(options: ListenOptions): void {
    checkOptions("listen()", options, { address: anything, onConnection: anything });
    checkArgument("listen()", "options.address", options?.address, aString);
    checkArgument("listen()", "options.onConnection", options.onConnection, aFunction);
  }

  /** @throws `CLOSED` after {@link close}. */
  protected checkOpen(): void {
    if (this.isClosed) throw this.createClosedError();
  }

  /**
   * Validates `credentials`, then calls `create` to load them into the TLS library.
   * @throws `INVALID_CONFIGURATION`, or the system error if the key log file cannot be opened.
   */
  protected loadCredentials<T>(
    credentials: TlsCredentials,
    create: (normalized: TlsCredentials) => T,
  ): T {
    const normalized = validateCredentials(credentials, this.context.clock.wallTime());
    try {
      return create(normalized);
    } catch (cause) {
      // The key log is the only file that is opened here.
      if ((cause as NodeJS.ErrnoException).syscall === "open") throw cause;
      const message = `The TLS library rejected the credentials (${describeCause(cause)}). Issue them with @octopii/certificates.`;
      throw new TransportError("OCTOPII_TRANSPORT_INVALID_CONFIGURATION", message, { cause });
    }
  }

  /**
   * Makes every connection verify its peer against the new authorities at its next keep-alive, and
   * moves the expiry warnings to the new certificate.
   */
  protected adoptCredentials({ authorities, certificate }: TlsCredentials): void {
    this.context.trust = new TrustStore(authorities);
    this.#certificate = certificate;
    this.#watchExpiry();
  }

  protected createClosedError(): Error {
    return new TransportError(
      "OCTOPII_TRANSPORT_CLOSED",
      "The transport is closed. Create a new one.",
    );
  }

  /** Wraps the system error from binding a socket. */
  protected createBindError(host: string, port: number, cause: unknown): Error {
    const address = formatAddress(host, port);
    const { code, syscall } = objectOrEmpty(cause);
    const options = { cause, details: { address } };
    if (code === "EADDRINUSE") {
      const message = isSocketPath(host)
        ? `${address} is in use by another socket or a file. Stop the process that owns it, or use another path.`
        : `${address} is in use by another socket. Stop the process that owns it, or listen on another port (0 picks a free one).`;
      return new TransportError("OCTOPII_TRANSPORT_ADDRESS_IN_USE", message, options);
    }
    const check = isSocketPath(host)
      ? "its directory exists"
      : "the address belongs to this machine";
    const message = `Cannot bind to ${address}: ${syscall ? code : describeCause(cause)}. Check that ${check} and that the process has permission to use it.`;
    return new TransportError("OCTOPII_TRANSPORT_INVALID_CONFIGURATION", message, options);
  }
}

/**
 * Parses an address to listen on (`minPort` 0) or to dial (`minPort` 1).
 * @throws `INVALID_CONFIGURATION`.
 */
export function parseSocketAddress(address: string, minPort: 0 | 1): HostPort {
  const parsed = parseAddress(address, { minPort });
  if (parsed !== null) return parsed;
  const message = `Invalid address '${address.slice(0, 300)}'. Use host:port with a port from ${minPort} to 65535, and put an IPv6 host in brackets.`;
  throw new TransportError("OCTOPII_TRANSPORT_INVALID_CONFIGURATION", message);
}

/** Whether `host` is the IP address that means "all interfaces". */
export function isWildcard(host: string): boolean {
  return host === "::" || host === "0.0.0.0";
}
