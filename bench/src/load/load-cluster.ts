import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readdirSync, readFileSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import { connect, type Store } from "@octopii/store";
import { findFreePort, type Host, loopback } from "../cluster/cluster.js";
import { getProfileFlags } from "../cluster/octopii-cluster.js";
import { withDirectory } from "../store/cluster.js";
import type { Probes } from "./load-node.js";
import type { loadStore } from "./load-store.js";

export type Progress = (line: string) => void;
export const mebibyte: number = 2 ** 20;

/** One process of {@link loadStore}, with default options. */
export class LoadNode {
  readonly directory: string;
  readonly #options: object;
  readonly #command: readonly string[];
  readonly #calls = new Map<number, (reply: { result?: unknown; error?: string }) => void>();
  #child!: ChildProcess;
  #nextId = 0;

  constructor(options: { readonly directory: string }, { commandPrefix }: Host) {
    this.directory = options.directory;
    const flags = ["--import", "tsx", ...getProfileFlags(basename(this.directory))];
    const script = join(import.meta.dirname, "load-node.ts");
    this.#options = options;
    this.#command = [...commandPrefix, process.execPath, ...flags, script];
  }

  get pid(): number {
    return this.#child.pid as number;
  }

  start(): void {
    const [program = "", ...args] = [...this.#command, JSON.stringify(this.#options)];
    const logFile = `${this.directory}.log`;
    const log = openSync(logFile, "a");
    this.#child = spawn(program, args, { stdio: ["ignore", log, log, "ipc"] });
    closeSync(log);
    this.#child.on("message", (reply: { id: number }) =>
      this.#calls.get(reply.id)?.(reply as object),
    );
    this.#child.once("exit", () => {
      const error = `The node has exited. Its log ends with:\n${readFileSync(logFile, "utf8").slice(-1_000)}`;
      for (const settle of this.#calls.values()) settle({ error });
    });
  }

  call<Name extends keyof Probes>(
    name: Name,
    ...[input]: Parameters<Probes[Name]>
  ): ReturnType<Probes[Name]> {
    const id = this.#nextId++;
    return new Promise((resolve, reject) => {
      this.#calls.set(id, ({ result, error }) => {
        this.#calls.delete(id);
        if (error === undefined) resolve(result as never);
        else reject(new Error(`${name} failed: ${error}`));
      });
      this.#child.send({ id, name, input });
    }) as ReturnType<Probes[Name]>;
  }

  async kill(): Promise<void> {
    if (this.#child.kill("SIGKILL")) await once(this.#child, "exit");
  }
}

export interface LoadSettings {
  /** Default: none, so the nodes have `auto`. */
  readonly transport?: "tcp" | "quic";
  /** The size of QUIC's datagrams. Default: the largest that the link carries. */
  readonly udpPayloadBytes?: number;
  /** Where each node runs. Default: loopback. */
  readonly hosts?: readonly Host[];
  /** Writes a continuous backup to `backup` in the cluster's directory. */
  readonly hasBackup?: boolean;
}

export interface LoadCluster {
  readonly directory: string;
  /** The first one leads at the start. */
  readonly nodes: readonly [LoadNode, LoadNode, LoadNode];
  readonly client: Store<typeof loadStore>;
  /** Connects another client with the same certificate. The caller closes it. */
  connectClient(): Store<typeof loadStore>;
}

/** Starts three nodes, calls `run`, and stops it. */
export function withLoadCluster<Result>(
  { transport, udpPayloadBytes, hosts = [loopback, loopback, loopback], hasBackup }: LoadSettings,
  run: (cluster: LoadCluster) => Promise<Result>,
): Promise<Result> {
  return withDirectory(async (directory) => {
    const cluster = "bench";
    const authority = await createAuthority({ cluster });
    const authorities = authority.certificate;
    const ports = await Promise.all(hosts.map(findFreePort));
    const members = hosts.map(({ ip }, at) => ({ id: at + 1, address: `${ip}:${ports[at]}` }));
    const create = async (host: Host, at: number): Promise<LoadNode> => {
      const [id, name] = [at + 1, `node-${at + 1}`];
      const issued = await issueNodeCertificate(authority, { cluster, nodeId: id, name });
      const credentials = { ...issued, authorities };
      const network = {
        transport,
        transportOptions: udpPayloadBytes === undefined ? {} : { udpPayloadBytes },
        credentials,
        listenAddress: `${host.ip}:${ports[at]}`,
      };
      const options = {
        cluster,
        id,
        members,
        backup: hasBackup ? join(directory, "backup") : undefined,
        ...network,
        directory: join(directory, name),
      };
      return new LoadNode(options, host);
    };
    const nodes = (await Promise.all(hosts.map(create))) as [LoadNode, LoadNode, LoadNode];
    const issued = await issueClientCertificate(authority, { cluster, name: "client" });
    const addresses = members.map(({ address }) => address);
    const connectClient = () =>
      connect<typeof loadStore>({ addresses, credentials: { ...issued, authorities } });
    const client = connectClient();
    try {
      for (const node of nodes) node.start();
      await nodes[0].call("lead");
      return await run({ directory, nodes, client, connectClient });
    } finally {
      await client.close();
      await Promise.all(nodes.map((node) => node.kill()));
    }
  });
}

/** One call that {@link callRepeatedly} made. */
export interface Sample {
  readonly ms: number;
  readonly error: { readonly outcome?: string } | null;
}

/**
 * Starts a call every `intervalMs`, without waiting for the earlier ones.
 * @returns A function that stops, and resolves when all calls have ended.
 */
export function callRepeatedly(
  call: () => Promise<unknown>,
  intervalMs: number,
): () => Promise<Sample[]> {
  const samples: Promise<Sample>[] = [];
  const start = async (): Promise<Sample> => {
    const startedAt = performance.now();
    const error = await call().then(
      () => null,
      (cause: object) => cause,
    );
    return { ms: performance.now() - startedAt, error };
  };
  const timer = setInterval(() => samples.push(start()), intervalMs);
  // A benchmark that fails must not keep the process alive.
  timer.unref();
  return () => {
    clearInterval(timer);
    return Promise.all(samples);
  };
}

export const countFailures = (samples: readonly Sample[]): number =>
  samples.filter(({ error }) => error !== null).length;

/**
 * Returns the disk space that the files below `path` use. Skips those that are removed meanwhile.
 */
export function measureBytes(path: string): number {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (!stats?.isDirectory()) return 512 * (stats?.blocks ?? 0);
  return readdirSync(path).reduce((sum, name) => sum + measureBytes(join(path, name)), 0);
}
