import assert from "node:assert/strict";
import { getErrorCode, hasTransportCode } from "@octopii/common";
import type {
  Connection,
  ConnectionClose,
  ConnectOptions,
  Listener,
  OpenStreamOptions,
  StreamClose,
  Transport,
  TransportErrorCode,
} from "@octopii/interfaces";
import { watchUnhandledRejections } from "../io/unhandled-rejections.ts";
import type { PeerRequest, TransportFixture, TransportSuiteConfig } from "./options.ts";
import { StreamProbe } from "./stream-probe.ts";

/** A queue that a callback fills and a test awaits, one item at a time. */
export class Inbox<T> {
  readonly #items: T[] = [];
  readonly #waiting: ((item: T) => void)[] = [];

  /** The number of items that have not been taken yet. */
  get size(): number {
    return this.#items.length;
  }

  readonly put = (item: T): void => {
    const waiting = this.#waiting.shift();
    if (waiting === undefined) this.#items.push(item);
    else waiting(item);
  };

  next(): Promise<T> {
    const item = this.#items.shift();
    if (item !== undefined) return Promise.resolve(item);
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  take(count: number): Promise<T[]> {
    return Promise.all(Array.from({ length: count }, () => this.next()));
  }
}

/**
 * Both ends of a connection, with the incoming streams of each. The streams are not read until
 * `startReading()` is called.
 */
export interface Pair {
  readonly client: Connection;
  readonly server: Connection;
  readonly clientStreams: Inbox<StreamProbe>;
  readonly serverStreams: Inbox<StreamProbe>;
}

/** Wraps each incoming stream in a probe as soon as it arrives, and adds it to `inbox`. */
export function watchStreams(connection: Connection, inbox: Inbox<StreamProbe>): void {
  connection.onStream = (stream) => inbox.put(new StreamProbe(stream, false));
}

/** Two ends of one stream. */
export interface StreamPair {
  readonly opener: StreamProbe;
  readonly acceptor: StreamProbe;
}

/** Conformance cases by title. */
export type CaseTable = Readonly<Record<string, (harness: Harness) => Promise<void>>>;

/** The fixture and helpers of one case. Every wait has a timeout. */
export class Harness {
  readonly fixture: TransportFixture;
  readonly config: TransportSuiteConfig;
  /** The connections that the server has accepted. */
  readonly accepted: Inbox<Connection> = new Inbox<Connection>();
  readonly #peers: Transport[] = [];
  readonly #rejections: unknown[] = [];
  readonly #stopWatching: () => void;

  constructor(fixture: TransportFixture, config: TransportSuiteConfig) {
    this.fixture = fixture;
    this.config = config;
    this.#stopWatching = watchUnhandledRejections((reason) => this.#rejections.push(reason));
  }

  /** Awaits `promise`, and fails the case after `waitMs`. `what` names it in the error message. */
  withTimeout<T>(
    promise: Promise<T>,
    what: string,
    waitMs: number = this.config.waitMs,
  ): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      const { scheduler } = this.config;
      const timer = scheduler.setTimer(waitMs, () =>
        reject(
          new assert.AssertionError({
            message: `Harness timed out after ${waitMs} ms waiting for ${what}`,
          }),
        ),
      );
      const settle =
        <A>(next: (value: A) => void) =>
        (value: A) => {
          timer.cancel();
          next(value);
        };
      promise.then(settle(resolve), settle(reject));
    });
  }

  /** Waits for the `onClose` of a stream, and checks its error. */
  async expectClose(probe: StreamProbe, error: StreamClose["error"]): Promise<void> {
    const what = `onClose with the error ${JSON.stringify(error)}`;
    assert.deepEqual(await this.withTimeout(probe.closed, what), { error });
  }

  /** Waits for one end of a connection to close, and checks how. */
  async expectClosed(
    end: Connection,
    by: ConnectionClose["by"],
    code: number,
    reason: string,
  ): Promise<void> {
    assert.deepEqual(await this.withTimeout(end.closed, `a ${by} close`), { by, code, reason });
  }

  /** Waits for all streams to close, and checks that no callback follows within `quietMs`. */
  async expectFinalClose(probes: readonly StreamProbe[], quietMs?: number): Promise<void> {
    await this.withTimeout(Promise.all(probes.map(({ closed }) => closed)), "all streams to close");
    await this.sleep(quietMs);
    for (const { closes, late } of probes)
      assert.deepEqual([closes, late], [1, 0], "onClose must be called exactly once, and last");
  }

  /** Ends the direction from `writer` to `reader`, and waits until `reader` has read all of it. */
  end(writer: StreamProbe, reader: StreamProbe): Promise<void> {
    writer.stream.end();
    return this.withTimeout(reader.finished, "the end of the stream");
  }

  /** Waits for `milliseconds`. */
  sleep(milliseconds: number = this.config.quietMs): Promise<void> {
    return new Promise((resolve) => {
      this.config.scheduler.setTimer(milliseconds, resolve);
    });
  }

  listen(onConnection: (connection: Connection) => void = this.accepted.put): Promise<Listener> {
    const { server, listenAddress } = this.fixture;
    return this.withTimeout(server.listen({ address: listenAddress, onConnection }), "listen");
  }

  /** Creates a peer that is closed with the harness. */
  async createPeer(request: PeerRequest): ReturnType<TransportFixture["createPeer"]> {
    const peer = await this.fixture.createPeer(request);
    this.#peers.push(peer.transport);
    return peer;
  }

  /** Dials the address that never responds. */
  connectToUnreachable(options?: ConnectOptions): Promise<Connection> {
    return this.fixture.client.connect(this.fixture.unreachableAddress, options);
  }

  /** Connects the two transports. */
  async pair(): Promise<Pair> {
    const listener = await this.listen();
    return this.pairAt(listener.address);
  }

  /** Connects to a listener that puts its connections into `accepted`. */
  async pairAt(address: string): Promise<Pair> {
    const client = await this.withTimeout(this.fixture.client.connect(address), "connect");
    const clientStreams = new Inbox<StreamProbe>();
    watchStreams(client, clientStreams);
    const server = await this.withTimeout(this.accepted.next(), "onConnection");
    const serverStreams = new Inbox<StreamProbe>();
    watchStreams(server, serverStreams);
    return { client, server, clientStreams, serverStreams };
  }

  /** Opens a stream at the client and accepts it at the server. */
  async open(
    pair: Pair,
    options: OpenStreamOptions & { readonly acceptorReads?: boolean } = {},
  ): Promise<StreamPair> {
    const { acceptorReads = true, ...opening } = options;
    const opener = new StreamProbe(pair.client.openStream("conformance/1", opening));
    const acceptor = await this.withTimeout(pair.serverStreams.next(), "onStream");
    if (acceptorReads) acceptor.startReading();
    return { opener, acceptor };
  }

  /** Closes the transports, and fails if any rejection was unhandled. */
  async close(): Promise<void> {
    const { client, server, rejectingPeer, dispose } = this.fixture;
    try {
      await this.withTimeout(
        Promise.all(
          [client, server, rejectingPeer.transport, ...this.#peers].map((one) => one.close()),
        ),
        "close() of the transports",
      );
      await this.sleep(1);
    } finally {
      this.#stopWatching();
      await dispose?.();
    }
    assert.deepEqual(this.#rejections, [], "the case caused unhandled rejections");
  }
}

/** A matcher for `assert.throws` and `assert.rejects`: the error must have one of `codes`. */
export function withCode(...codes: TransportErrorCode[]): (error: unknown) => true {
  return (error) => {
    assert.ok(
      error instanceof Error && hasTransportCode(error, ...codes),
      `expected the code ${codes.join(" or ")}, but got ${String(getErrorCode(error))} (${String(error)})`,
    );
    return true;
  };
}

/** Matches the error of a dial that nothing answers. Only some networks report a refusal. */
export const unanswered: (error: unknown) => true = withCode(
  "OCTOPII_TRANSPORT_UNREACHABLE",
  "OCTOPII_TRANSPORT_CONNECT_REFUSED",
);
