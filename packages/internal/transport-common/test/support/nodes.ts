import { noopLogger } from "@octopii/common";
import type {
  Connection,
  Listener,
  Logger,
  RotatingTransport,
  TlsTransportOptions,
  Transport,
  TransportDependencies,
} from "@octopii/interfaces";
import { afterEach, beforeAll, expect } from "vitest";
import { type Cluster, createCluster, getNodeOptions } from "./cluster.ts";
import { steadyTime } from "./stalls.ts";

type CreateTransport<Options, Dependencies> = (
  options: Options,
  dependencies?: Dependencies,
) => RotatingTransport;
type CollectingLogger = Logger & { readonly errors: unknown[] };

/**
 * Creates a logger that collects errors, so that a test can fail on errors that are only logged.
 */
export function collectingLogger(): CollectingLogger {
  const errors: unknown[] = [];
  return { ...noopLogger, errors, error: (fields) => errors.push(fields) };
}

/** Two nodes with a connection between them. */
export interface Pair {
  readonly dialer: Connection;
  readonly acceptor: Connection;
  readonly listener: Listener;
  readonly transports: readonly [Transport, Transport];
  readonly logger: CollectingLogger;
  close(): Promise<void>;
}

/** Returns a function that connects nodes 1 and 2 of a cluster over the given transport. */
export function createPairConnector<
  Options extends TlsTransportOptions,
  Dependencies extends TransportDependencies,
>(create: CreateTransport<Options, Dependencies>) {
  return async (
    cluster: Cluster,
    {
      options,
      dependencies,
      address = "127.0.0.1:0",
    }: { options?: Partial<Options>; dependencies?: Dependencies; address?: string } = {},
  ): Promise<Pair> => {
    const logger = collectingLogger();
    const createNode = async (id: number) =>
      create(
        { ...(await getNodeOptions(cluster, id)), ...options } as Options,
        { logger, ...dependencies } as unknown as Dependencies,
      );
    const [server, client] = await Promise.all([createNode(1), createNode(2)]);
    let onConnection: (connection: Connection) => void = () => undefined;
    const accepted = new Promise<Connection>((resolve) => {
      onConnection = resolve;
    });
    const listener = await server.listen({ address, onConnection });
    const dialer = await client.connect(listener.address);
    const acceptor = await accepted;
    const close = async () => {
      await Promise.all([client.close(), server.close()]);
    };
    return { dialer, acceptor, listener, transports: [server, client], logger, close };
  };
}

/**
 * The nodes of one test file. They are closed after each test, which fails if any logged an error.
 */
export class Nodes<
  Options extends TlsTransportOptions,
  Dependencies extends TransportDependencies,
> {
  readonly logger: CollectingLogger = collectingLogger();
  readonly #create: CreateTransport<Options, Dependencies>;
  #cluster: Cluster | null = null;
  readonly #transports: Transport[] = [];

  constructor(create: CreateTransport<Options, Dependencies>, clusterName = "reef") {
    this.#create = create;
    beforeAll(async () => {
      this.#cluster = await createCluster(clusterName);
    });
    afterEach(async () => {
      await Promise.all(this.#transports.splice(0).map((transport) => transport.close()));
      expect(this.logger.errors).toEqual([]);
    });
  }

  get cluster(): Cluster {
    if (this.#cluster === null) throw new Error("The cluster is available only inside a test.");
    return this.#cluster;
  }

  closeAfterwards(...transports: Transport[]): void {
    this.#transports.push(...transports);
  }

  /** Creates a transport that is closed after the test. */
  createTransport(options: Options, dependencies?: Dependencies): RotatingTransport {
    const transport = this.#create(options, {
      logger: this.logger,
      ...steadyTime,
      ...dependencies,
    } as unknown as Dependencies);
    this.#transports.push(transport);
    return transport;
  }

  async node(
    id: number,
    options?: Partial<Options>,
    dependencies?: Dependencies,
  ): Promise<RotatingTransport> {
    return this.createTransport(
      { ...(await getNodeOptions(this.cluster, id)), ...options } as Options,
      dependencies,
    );
  }

  /** Starts node 1 and collects its incoming connections in `accepted`. */
  async listening(options?: Partial<Options>, address = "127.0.0.1:0") {
    const transport = await this.node(1, options);
    const accepted: Connection[] = [];
    const listener = await transport.listen({
      address,
      onConnection: (connection) => accepted.push(connection),
    });
    return { transport, listener, accepted };
  }
}
