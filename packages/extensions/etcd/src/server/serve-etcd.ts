import {
  identifyForCluster,
  readCertificateDirectory,
  watchCertificates,
} from "@octopii/certificates";
import {
  adaptLogger,
  anObject,
  aPath,
  arrayOf,
  boolean,
  checkArgument,
  checkDependencies,
  checkOptions,
  formatAddress,
  getErrorMessage,
  type HostPort,
  integer,
  isLoopback,
  isObject,
  maxTimerMs,
  onAbort,
  parseListenAddress,
  RejectionLog,
  rule,
  settlesWithin,
  sleep,
  TimeShare,
  text,
} from "@octopii/common";
import type { Clock, Logger, Scheduler, TlsCredentials } from "@octopii/interfaces";
import type { StoreNode } from "@octopii/store";
import { createDefaultLogger, systemClock, systemScheduler } from "@octopii/system";
import { Backend } from "../module/backend.js";
import { createConcurrencyServices } from "./concurrency-services.js";
import { createEtcdError } from "./errors.js";
import { EventFeed } from "./event-feed.js";
import { getClientUrl } from "./get-client-url.js";
import { Listener, type TlsSettings, validateCredentials } from "./io/listener.js";
import { createKvService } from "./kv-service.js";
import { createLeaseService } from "./lease-service.js";
import { Router } from "./router.js";
import type { CallHost } from "./server-call.js";
import type { ServiceContext } from "./service.js";
import { createStatusService } from "./status-service.js";
import { createWatchService } from "./watch-service.js";

/** Options of {@link serveEtcd}. Set only one of `insecure`, `certificates` and `credentials`. */
export interface ServeEtcdOptions {
  /** `host:port` to listen on. Port 0 selects a free one. Default: `127.0.0.1:2379`. */
  readonly address?: string | undefined;
  /**
   * The URLs that the member list reports for this node. Some clients, such as Patroni, switch to
   * them. Default: the host of `address`, or of the node's own address for a wildcard. If the
   * certificate does not name that host, the first one that it names.
   */
  readonly advertiseClientUrls?: readonly string[] | undefined;
  /** Disables TLS and authentication, so any client may read and write any key. Default: false. */
  readonly insecure?: boolean | undefined;
  /**
   * A certificate directory, as in the options of a node. Renewed files are loaded within seconds.
   * Default: the node's own certificate, which must name the hosts that clients connect to.
   */
  readonly certificates?: string | undefined;
  /** The server's certificate and the authorities of its clients, instead of `certificates`. */
  readonly credentials?: TlsCredentials | undefined;
  /** The time between the progress notifications of an idle watch. Default: 10 minutes. */
  readonly progressIntervalMs?: number | undefined;
  /** The largest request, in its protobuf encoding. At most 7 MiB. Default: 1.5 MiB. */
  readonly maxRequestBytes?: number | undefined;
  /**
   * The memory limit for the requests, unsent responses and watches of all calls together. When it
   * is exceeded, the server ends the calls that hold the most. A response that is not streamed must
   * fit within it. At least 1 MiB. Default: 1 GiB.
   */
  readonly maxBufferedBytes?: number | undefined;
}

/** Injectable dependencies of {@link serveEtcd}. */
export interface ServeEtcdDependencies {
  /** Default: prints warnings and errors to stderr. */
  readonly logger?: Logger;
  /** Default: the system clock. */
  readonly clock?: Clock;
  /** Default: the system's timers. */
  readonly scheduler?: Scheduler;
}

/** A running server of the etcd API. */
export interface EtcdServer {
  /** The `host:port` that it listens on. */
  readonly address: string;
  /** The endpoint for clients: the first of `advertiseClientUrls`. */
  readonly url: string;
  /**
   * Ends all streams with `Unavailable`, gives other calls two seconds to finish, and closes the
   * connections. It leaves the node running. Repeated calls return the same promise.
   */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

const checkIntervalMs = 1_000;
const closeTimeoutMs = 2_000;
/** How long an otherwise idle process parses requests before it yields. */
const sliceMs = 10;
/**
 * The calls that one slice starts take several times as long afterwards. The share counts that as
 * other work, so a flood always gets the longest slice.
 */
const maxSliceMs = 20;
const urlPattern = /^https?:\/\/(?!0\.0\.0\.0:|\[::\])[^\s/,]+:\d{1,5}$/;

const aNode = rule(
  "a started node whose store includes etcd()",
  (value) =>
    isObject(value) &&
    value.cluster !== undefined &&
    isObject(value.commands) &&
    "etcd.txn" in value.commands,
);
const optionRules = {
  address: rule("host:port", (value) => typeof value === "string" && !!parseListenAddress(value)),
  advertiseClientUrls: arrayOf(text("http://HOST:PORT or https://HOST:PORT", urlPattern)),
  insecure: boolean,
  certificates: aPath,
  credentials: anObject,
  progressIntervalMs: integer(1, maxTimerMs),
  // An event with a value and its previous value must fit in the result of one query.
  maxRequestBytes: integer(1, 7 * 2 ** 20),
  // The maximum keeps every response within gRPC's 32-bit length prefix.
  maxBufferedBytes: integer(2 ** 20, 2 ** 32 - 1),
};

/**
 * Serves the etcd v3 API of a node whose store includes `etcd()`, as gRPC and as JSON on one port.
 * Clients need a certificate of the cluster, whose role decides whether they may write. Close the
 * server before the node.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT`.
 * @throws the error of reading `certificates`, or of listening, such as `EADDRINUSE`.
 */
export async function serveEtcd(
  node: StoreNode,
  options: ServeEtcdOptions = {},
  dependencies: ServeEtcdDependencies = {},
): Promise<EtcdServer> {
  validateArguments(node, options, dependencies);
  const { address = "127.0.0.1:2379", insecure, progressIntervalMs = 600_000 } = options;
  const { clock = systemClock, scheduler = systemScheduler } = dependencies;
  const { cluster } = node;
  const logger = adaptLogger(dependencies.logger ?? createDefaultLogger(cluster.id));
  const stop = new AbortController();
  const { signal } = stop;
  const rejections = new RejectionLog(clock, logger);
  const share = new TimeShare({ clock, scheduler }, sliceMs, maxSliceMs);
  let listener: Listener;
  let bound: HostPort;
  let tls: TlsSettings | undefined;
  try {
    tls = insecure ? undefined : await loadTls(node, options, { scheduler, logger }, signal);
    listener = new Listener(tls, { logger, rejections, share });
    bound = await listener.listen(parseListenAddress(address) as HostPort);
  } catch (error) {
    stop.abort();
    throw error;
  }
  if (insecure && !isLoopback(bound.host))
    logger.warn({ address }, "Serving etcd without TLS; anyone who can connect can write any key");
  const [url = getClientUrl(node, address, bound, tls?.getCredentials().certificate), ...others] =
    options.advertiseClientUrls ?? [];
  const urls = [url, ...others].join();
  const backend = new Backend(node);
  const context: ServiceContext = { node, backend, scheduler, signal, progressIntervalMs };
  const host = createHost(node, { scheduler, logger, rejections, share }, options, signal);
  const feed = new EventFeed(context);
  const methods = [
    ...createKvService(context, host),
    ...createWatchService(context, feed),
    ...createConcurrencyServices(context, feed),
    ...createLeaseService(context),
    ...createStatusService(context, urls),
  ];
  const router = new Router(methods, context, host, clock);
  // The status service reports the port that the listener has bound, so the router cannot be passed
  // to the listener's constructor.
  listener.onRequest = (request) => router.route(request);
  void publishUrl(context, host, urls);
  void (async () => {
    while (!signal.aborted) {
      listener.reloadCredentials();
      router.checkCalls();
      await sleep(scheduler, checkIntervalMs, signal);
    }
  })();
  let closing: Promise<void> | undefined;
  const close = (): Promise<void> => {
    closing ??= shutDown(listener, host, stop);
    return closing;
  };
  const listening = formatAddress(bound.host, bound.port);
  return { address: listening, url, close, [Symbol.asyncDispose]: close };
}

function validateArguments(node: StoreNode, options: ServeEtcdOptions, dependencies: object): void {
  checkArgument("serveEtcd()", "node", node, aNode);
  checkOptions("serveEtcd()", options, optionRules);
  checkDependencies("serveEtcd()", dependencies);
  const given = (["insecure", "certificates", "credentials"] as const).filter(
    (one) => options[one],
  );
  const isValid = given.length === 1 || (given.length === 0 && node.cluster.credentials !== null);
  const expected =
    "exactly one of insecure, certificates and credentials, or none if the node has a certificate";
  checkArgument(
    "serveEtcd()",
    "the security options",
    given.join(", "),
    rule(expected, () => isValid),
  );
}

async function loadTls(
  { cluster }: StoreNode,
  { certificates, credentials }: ServeEtcdOptions,
  { scheduler, logger }: Pick<CallHost, "scheduler" | "logger">,
  signal: AbortSignal,
): Promise<TlsSettings> {
  let own = credentials;
  if (certificates !== undefined) {
    const nodeId = cluster.id;
    own = await readCertificateDirectory(certificates, { nodeId });
    const replace = async (next: TlsCredentials): Promise<void> => {
      validateCredentials(next);
      own = next;
    };
    const watch = watchCertificates(replace, {
      certificates,
      credentials: own,
      nodeId,
      scheduler,
      logger,
    });
    onAbort(signal, () => watch.cancel());
  }
  // `cluster.credentials` becomes null when the node closes, so remember the last value.
  let last = cluster.credentials as TlsCredentials;
  const getCredentials = (): TlsCredentials => {
    last = own ?? cluster.credentials ?? last;
    return last;
  };
  return { identify: identifyForCluster({ cluster: cluster.status().cluster }), getCredentials };
}

function createHost(
  { cluster }: StoreNode,
  {
    scheduler,
    logger,
    rejections,
    share,
  }: Pick<CallHost, "scheduler" | "logger" | "rejections" | "share">,
  options: Pick<ServeEtcdOptions, "maxRequestBytes" | "maxBufferedBytes">,
  signal: AbortSignal,
): CallHost {
  const { maxRequestBytes = 1.5 * 2 ** 20, maxBufferedBytes = 2 ** 30 } = options;
  const memberId = BigInt(cluster.id);
  // Cache the term, because `cluster.status()` is too slow to call for every response header.
  let raftTerm = cluster.status().term;
  const setTerm = ({ term }: { term: number }): void => {
    raftTerm = term;
  };
  cluster.events.on("leader:changed", setTerm);
  onAbort(signal, () => cluster.events.off("leader:changed", setTerm));
  return {
    scheduler,
    logger,
    rejections,
    share,
    maxRequestBytes,
    maxBufferedBytes,
    calls: new Set(),
    bufferedBytes: 0,
    createHeader: (revision) => ({ clusterId: cluster.clusterId, memberId, revision, raftTerm }),
  };
}

/** Stores this server's URLs, joined by commas, for the member lists of the other nodes. */
async function publishUrl(context: ServiceContext, host: CallHost, url: string): Promise<void> {
  const { node, backend, signal } = context;
  while (!signal.aborted) {
    try {
      return await backend.setClientUrl(node.cluster.id, url, { signal });
    } catch (error) {
      host.logger.debug({ error: getErrorMessage(error) }, "Failed to publish the etcd URL");
      await sleep(host.scheduler, checkIntervalMs, signal);
    }
  }
}

async function shutDown(listener: Listener, host: CallHost, stop: AbortController): Promise<void> {
  const { calls, scheduler } = host;
  const closed = listener.close();
  const error = createEtcdError("CLOSED");
  for (const call of calls) if (!("unary" in call.method)) call.interrupt(error);
  stop.abort(error);
  if (await settlesWithin(closed, closeTimeoutMs, scheduler)) return;
  for (const call of calls) call.interrupt(error);
  // Wait briefly, so that clients receive these errors before their connections are destroyed.
  await settlesWithin(closed, closeTimeoutMs / 10, scheduler);
  listener.destroyConnections();
  await closed;
}
