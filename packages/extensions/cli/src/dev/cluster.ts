import { existsSync, writeFileSync } from "node:fs";
import type { IncomingMessage, ServerResponse } from "node:http";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import {
  aFunction,
  aNumber,
  anything,
  aPath,
  aSignal,
  aString,
  boolean,
  checkArgument,
  checkOptions,
  getErrorCode,
  getErrorMessage,
  onAbort,
  type Rules,
  rule,
} from "@octopii/common";
import type { Client, Member } from "@octopii/core";
import type { HttpServer } from "@octopii/http";
import type { FileLock } from "@octopii/interfaces";
import { nodeFileSystem, rmSync } from "@octopii/system";
import type { CoordinationClient } from "../client/coordination-client.ts";
import {
  type ClientConfig,
  connect,
  connectStore,
  readClientConfig,
} from "../config/client-config.ts";
import { CliError, inputError, oneLine } from "../errors.ts";
import { makePrivateDirectory } from "../files/files.ts";
import { validateDirectoryOwner } from "../files/ownership.ts";
import { findLeader } from "../status/status-table.ts";
import { prepareApp, resolveAppArguments } from "./app.ts";
import { serveAppProxy } from "./app-proxy.ts";
import { createLayout } from "./layout.ts";
import { NodeProcess, type NodeReport } from "./node-process.ts";
import { prepareCluster } from "./prepare.ts";

const aPort = rule("a port or auto", (value) => value === "auto" || typeof value === "number");
const optionRules: Rules<DevClusterOptions> = {
  directory: anything,
  nodes: aNumber,
  basePort: aPort,
  cluster: aString,
  program: aPath,
  app: aPath,
  port: aPort,
  intercept: aFunction,
  fresh: boolean,
  onOutput: aFunction,
  onChange: aFunction,
  signal: aSignal,
};

/** Options of {@link openDevCluster}. */
export interface DevClusterOptions {
  /**
   * Holds certificates, configurations, logs and data. Created if missing. Reusing it restarts the
   * same cluster.
   */
  readonly directory: string;
  /** The number of nodes, from 1 to 9. Default: the existing cluster's size, or 3. */
  readonly nodes?: number;
  /**
   * The first of the nodes' consecutive UDP ports, or `auto` to find free ones. Default: the
   * existing cluster's ports, or free ones.
   */
  readonly basePort?: number | "auto";
  /** The cluster name. Default: `dev`. */
  readonly cluster?: string;
  /**
   * The script that is run as `SCRIPT node --config FILE` for each node. Default: this package's
   * executable.
   */
  readonly program?: string;
  /**
   * An application's script, which each node runs in place of `program`. It receives `PORT` and the
   * `OCTOPII_*` variables that `startNode` reads. Default: none.
   */
  readonly app?: string;
  /**
   * The port of {@link DevCluster.appUrl}, or `auto` to find a free one. The `PORT` of node N is
   * this port plus N. Default: 3000, or a free one.
   */
  readonly port?: number | "auto";
  /**
   * Sees each request to {@link DevCluster.appUrl} before the nodes do, except for upgrades, and
   * returns true if it has responded. It runs in this process, so it works while all nodes are
   * down. If it throws or returns no boolean, the response has status 502. Any web page can send it
   * requests, so check their `Host` and `Origin`. Default: all requests go to the nodes.
   */
  readonly intercept?: (
    request: IncomingMessage,
    response: ServerResponse,
    cluster: DevCluster,
  ) => boolean | Promise<boolean>;
  /** Deletes the nodes' data before they start. Default: false. */
  readonly fresh?: boolean;
  /** Called with each line that a node logs. Must not throw. */
  readonly onOutput?: (id: number, line: string) => void;
  /** Called when the state or status of a node may have changed. Must not throw. */
  readonly onChange?: () => void;
  /** Aborts the startup and stops any nodes that have started. */
  readonly signal?: AbortSignal;
}

/** A cluster on this machine. Each node runs in its own process and uses QUIC with mutual TLS. */
export interface DevCluster {
  readonly name: string;
  /** The absolute path of the cluster's directory. */
  readonly directory: string;
  readonly members: readonly Member[];
  /** The address that forwards HTTP requests to the running nodes of `app`. Null without `app`. */
  readonly appUrl: string | null;
  /** The release of the application's processes that start from now on. A deploy raises it. */
  release: number;
  /** A client that administers the cluster. `close()` closes it. */
  readonly client: Client;
  /** A client for the cluster's keys, leases and locks, unless it runs an `app`. */
  readonly store: CoordinationClient;

  /** Returns the last known state of each node, ordered by ID. */
  report(): readonly NodeReport[];
  /** Queries the status of all nodes now, without waiting for the next poll. */
  refresh(): Promise<void>;
  /** Returns the ID of the leader according to the last poll, or null if there is none. */
  leader(): number | null;
  /**
   * Resolves with the leader's ID.
   * @throws `OCTOPII_CLI_UNAVAILABLE` if no leader is elected in time.
   */
  waitForLeader(options: {
    readonly timeoutMs: number;
    readonly signal?: AbortSignal;
  }): Promise<number>;
  /** Sends SIGKILL to a node. Resolves when its process has exited. */
  kill(id: number): Promise<void>;
  /** Shuts a node down cleanly. Resolves when its process has exited. */
  stop(id: number): Promise<void>;
  /**
   * Starts a node that is not running. Does nothing once `close()` has been called.
   * @throws `OCTOPII_CLI_INVALID_INPUT` or `OCTOPII_CLI_FAILED` if it exits during startup.
   */
  start(id: number): Promise<void>;
  /** Sends SIGKILL to all running nodes, without waiting for them to exit. */
  killAll(): void;
  /**
   * Stops all nodes cleanly and waits for their processes to exit. Later calls return the same
   * promise.
   */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

const pollMs = 50;

/**
 * Starts a cluster on this machine. Resolves when all nodes have started, which is usually before a
 * leader is elected. If it fails, no node is left running.
 * @throws `OCTOPII_CLI_INVALID_INPUT` or `OCTOPII_CLI_FAILED`.
 */
export async function openDevCluster(options: DevClusterOptions): Promise<DevCluster> {
  checkOptions("openDevCluster()", options, optionRules);
  checkArgument("openDevCluster()", "options.directory", options?.directory, aPath);
  const {
    nodes,
    basePort,
    cluster = "dev",
    program = fileURLToPath(new URL("./main.js", import.meta.url)),
    onChange = () => undefined,
    onOutput,
    signal,
  } = options;
  const appArguments = options.app === undefined ? null : resolveAppArguments(options.app);
  const layout = createLayout(resolve(options.directory));
  const lock = await lockDirectory(layout.directory);
  try {
    const members = await prepareCluster(layout, { cluster, nodes, basePort });
    signal?.throwIfAborted();
    const clientConfig = await readClientConfig(layout.client.config);
    const description = { name: cluster, directory: layout.directory, members };
    const app = appArguments && (await prepareApp(appArguments, layout, description, options.port));
    const supervisor = { clientConfig, onChange, onOutput };
    const processes = members.map((member) => {
      const paths = layout.node(member.id);
      if (options.fresh) rmSync(paths.data, { recursive: true, force: true });
      return new NodeProcess(member, paths, app?.launches.get(member.id) ?? program, supervisor);
    });
    let dev: DevCluster | undefined;
    let proxy: Pick<HttpServer, "url" | "close"> | null = null;
    if (app !== null) {
      const listPorts = () => listServing(processes).map((id) => app.port + id);
      proxy = await serveAppProxy(app.port, listPorts, (request, response) => {
        if (dev === undefined || options.intercept === undefined) return false;
        return options.intercept(request, response, dev);
      });
    }
    dev = await createCluster(description, clientConfig, processes, proxy, lock);
    await startAll(dev, signal);
    return dev;
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/** Returns the running nodes that know a leader, or all running nodes if none does. */
function listServing(processes: readonly NodeProcess[]): number[] {
  const up = processes.map((node) => node.report()).filter(({ state }) => state === "up");
  const ready = up.filter(({ status }) => status?.leaderId);
  return (ready.length > 0 ? ready : up).map(({ id }) => id);
}

/** Locks the directory, so that only one supervisor uses it. */
async function lockDirectory(directory: string): Promise<FileLock> {
  validateDirectoryOwner(directory, { mayCreate: true });
  try {
    const isNew = !existsSync(directory);
    makePrivateDirectory(directory);
    // An existing directory may contain files that belong in git.
    if (isNew) writeFileSync(join(directory, ".gitignore"), "*\n");
    const lock = await nodeFileSystem.lock(directory);
    await lock.confirm();
    return lock;
  } catch (error) {
    const isLocked = getErrorCode(error) === "ELOCKED";
    const message = isLocked
      ? `A cluster is already running from ${directory}. Stop it first, or choose another --directory.`
      : `Cannot use the directory ${directory}: ${oneLine(getErrorMessage(error))}. Choose another --directory.`;
    throw inputError(message, { cause: error });
  }
}

/** Starts all nodes concurrently. If one fails to start, stops them all. */
async function startAll(cluster: DevCluster, signal: AbortSignal | undefined): Promise<void> {
  const stopListening = onAbort(signal, () => void cluster.close().catch(() => undefined));
  try {
    await Promise.all(cluster.members.map(({ id }) => cluster.start(id)));
    signal?.throwIfAborted();
  } catch (error) {
    await cluster.close();
    throw error;
  } finally {
    stopListening();
  }
}

async function createCluster(
  description: Pick<DevCluster, "name" | "directory" | "members">,
  clientConfig: ClientConfig,
  processes: readonly NodeProcess[],
  proxy: Pick<HttpServer, "url" | "close"> | null,
  lock: FileLock,
): Promise<DevCluster> {
  const client = await connect(clientConfig);
  const store = await connectStore(clientConfig);
  const report = (): NodeReport[] => processes.map((node) => node.report());
  const leader = (): number | null => findLeader(report())?.id ?? null;
  const getProcess = (id: number): NodeProcess => {
    const node = processes.find((one) => one.id === id);
    if (node === undefined) throw new RangeError(`Node ${id} is not a member of this cluster.`);
    return node;
  };
  const close = async (): Promise<void> => {
    await Promise.all(processes.map((node) => node.stop()));
    await Promise.all([client.close(), store.close(), proxy?.close()]);
    await lock.release();
  };
  let closing: Promise<void> | undefined;
  const cluster: DevCluster = {
    ...description,
    appUrl: proxy?.url ?? null,
    release: Date.now(),
    client,
    store,
    report,
    leader,
    async refresh() {
      await Promise.all(processes.map((node) => node.refresh()));
    },
    async waitForLeader({ timeoutMs, signal }) {
      const deadline = performance.now() + timeoutMs;
      for (;;) {
        signal?.throwIfAborted();
        const id = leader();
        if (id !== null) return id;
        if (performance.now() >= deadline) {
          const message = `No leader was elected within ${timeoutMs} ms; see the logs in ${description.directory}/node-*/log.txt.`;
          throw new CliError("OCTOPII_CLI_UNAVAILABLE", message);
        }
        await sleep(pollMs);
      }
    },
    kill: (id) => getProcess(id).kill(),
    stop: (id) => getProcess(id).stop(),
    start(id) {
      // The proxy still accepts requests while `close()` stops the nodes. If `intercept` started
      // one then, nothing would stop it again.
      if (closing !== undefined) return Promise.resolve();
      return getProcess(id).start(this.release);
    },
    killAll() {
      for (const node of processes) node.kill().catch(() => undefined);
    },
    close() {
      closing ??= close();
      return closing;
    },
    [Symbol.asyncDispose]: () => cluster.close(),
  };
  return cluster;
}
