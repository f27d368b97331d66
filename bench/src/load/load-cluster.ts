import type { ChildProcess } from "node:child_process";
import { readdirSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { connect, type Store } from "@octopii/store";
import { type Host, loopback, Member, stopAll } from "../cluster/cluster.ts";
import { getScriptCommand } from "../cluster/probed-member.ts";
import { planCluster, withDirectory } from "../store/cluster.ts";
import type { Probes } from "./load-node.ts";
import type { loadStore } from "./load-store.ts";

export const mebibyte: number = 2 ** 20;

/** One process of {@link loadStore}, with default options. */
export class LoadNode extends Member {
  readonly directory: string;
  readonly #calls = new Map<number, (reply: { result?: unknown; error?: string }) => void>();
  #child!: ChildProcess;
  #nextId = 0;

  constructor(options: { readonly directory: string }, { ip, commandPrefix }: Host = loopback) {
    const { directory } = options;
    const command = getScriptCommand(
      "../load/load-node.ts",
      basename(directory),
      JSON.stringify(options),
    );
    super(ip, [...commandPrefix, ...command], `${directory}.log`);
    this.directory = directory;
  }

  /** The calls use an IPC channel, because a firewall of the benchmark would block HTTP. */
  override start(): ChildProcess {
    this.#child = super.start("ipc");
    this.#child.on("message", (reply: { id: number }) =>
      this.#calls.get(reply.id)?.(reply as object),
    );
    return this.#child.once("exit", () => {
      const error = `The node has exited. Its log ends with:\n${this.readLog()}`;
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
  { transport, udpPayloadBytes, hosts, hasBackup }: LoadSettings,
  run: (cluster: LoadCluster) => Promise<Result>,
): Promise<Result> {
  return withDirectory(async (directory) => {
    const plan = await planCluster({ directory, hosts });
    const settings = {
      transport,
      transportOptions: { udpPayloadBytes },
      backup: hasBackup ? join(directory, "backup") : undefined,
    };
    const nodes = plan.nodes.map(
      (options, at) => new LoadNode({ ...options, ...settings }, hosts?.[at]),
    ) as [LoadNode, LoadNode, LoadNode];
    const connectClient = () => connect<typeof loadStore>(plan.client);
    const client = connectClient();
    try {
      for (const node of nodes) node.start();
      await nodes[0].call("lead");
      return await run({ directory, nodes, client, connectClient });
    } finally {
      await client.close();
      await stopAll(nodes, "SIGKILL");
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
