import { setMaxListeners } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  type CoordinationClient,
  connectStore,
  type DevCluster,
  openDevCluster,
} from "../../packages/cli/dist/index.js";
import { type Comparison, compareNode, type NodeReader } from "./compare-node.js";
import { formatNumber, Progress } from "./progress.js";
import { storeAll } from "./store-all.js";
import { readTrackedFiles, type TrackedFile } from "./tracked-files.js";

/** The result of the demo. */
export interface DemoOutcome {
  readonly summary: string;
  readonly exitCode: number;
  readonly json: object;
}

/** The id of the killed leader, and how long the cluster was unavailable. */
interface Failover {
  readonly killed: number;
  readonly withoutLeaderMs: number;
}

const nodes = 3;
/** The timeout of the whole demo, generous enough for a very slow machine. */
const timeoutMs = 5 * 60_000;
const stepTimeoutMs = 60_000;
const pollMs = 20;

/** Runs the demo. Never rejects, and always removes its processes and files. */
export async function runDemo(root: string): Promise<DemoOutcome> {
  const directory = mkdtempSync(join(tmpdir(), "octopii-demo-"));
  const guard = new Guard(directory);
  const progress = new Progress(process.stderr);
  let cluster: DevCluster | null = null;
  try {
    const files = readTrackedFiles(root);
    cluster = await openDevCluster({
      directory,
      nodes,
      basePort: "auto",
      cluster: "demo",
      signal: guard.signal,
    });
    guard.cluster = cluster;
    return await new Demo(files, cluster, progress, guard.signal).run();
  } catch (error) {
    const reason = guard.signal.aborted ? guard.signal.reason : error;
    const message = reason instanceof Error ? reason.message : String(reason);
    return { summary: `failed: ${message}`, exitCode: guard.exitCode, json: { failed: message } };
  } finally {
    progress.end();
    await cluster?.close();
    guard.release();
  }
}

class Demo {
  readonly #files: readonly TrackedFile[];
  readonly #cluster: DevCluster;
  readonly #progress: Progress;
  readonly #signal: AbortSignal;
  readonly #bytes: number;

  constructor(
    files: readonly TrackedFile[],
    cluster: DevCluster,
    progress: Progress,
    signal: AbortSignal,
  ) {
    this.#files = files;
    this.#cluster = cluster;
    this.#progress = progress;
    this.#signal = signal;
    this.#bytes = files.reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  async run(): Promise<DemoOutcome> {
    const startedAt = performance.now();
    await this.#waitForFirstLeader();
    const failover = await this.#storeThroughFailover();
    const catchUpMs = await this.#restart(failover.killed);
    const comparison = await this.#compare();
    return this.#summarize(failover, comparison, {
      catchUpMs,
      elapsedMs: performance.now() - startedAt,
    });
  }

  async #waitForFirstLeader(): Promise<void> {
    const pids = this.#cluster.report().map(({ id, pid }) => `node ${id} is process ${pid}`);
    this.#progress.line(`${pids.join(", ")}; data directory: ${this.#cluster.directory}`);
    const leader = await this.#cluster.waitForLeader({
      timeoutMs: stepTimeoutMs,
      signal: this.#signal,
    });
    this.#progress.line(`node ${leader} is the leader in term ${this.#getTerm(leader)}`);
  }

  async #storeThroughFailover(): Promise<Failover> {
    const count = this.#files.length;
    this.#progress.line(`storing ${formatNumber(count)} files, ${formatNumber(this.#bytes)} bytes`);
    const killer = new LeaderKiller(this.#cluster, this.#progress, this.#signal);
    let stored = 0;
    const onStored = (startedAt: number): void => {
      stored += 1;
      this.#progress.bar("storing", stored, count);
      killer.onWrite(startedAt);
      if (stored >= count / 2) killer.start(stored);
    };
    await storeAll(this.#files, this.#cluster.store, onStored, this.#signal);
    this.#progress.line(`all ${formatNumber(count)} files are acknowledged`);
    // With very few files, every write may have started before the leader exited.
    const again = this.#files.slice(0, 1);
    while (!killer.isDone)
      await storeAll(again, this.#cluster.store, (at) => killer.onWrite(at), this.#signal);
    return killer.done;
  }

  async #restart(id: number): Promise<number> {
    this.#progress.line(`restarting node ${id}`);
    const startedAt = performance.now();
    await this.#cluster.start(id);
    // After a linearizable read, the leader's commit index covers every acknowledged write.
    await this.#cluster.store.queries.kvGet("any", {
      timeoutMs: stepTimeoutMs,
      signal: this.#signal,
    });
    const deadline = startedAt + stepTimeoutMs;
    while (!(await this.#isCaughtUp())) {
      if (performance.now() > deadline)
        throw new Error(`the nodes did not catch up with their leader within ${stepTimeoutMs} ms`);
      await new Promise((next) => setTimeout(next, pollMs));
    }
    const elapsedMs = performance.now() - startedAt;
    this.#progress.line(`all nodes caught up with the leader after ${formatNumber(elapsedMs)} ms`);
    return elapsedMs;
  }

  /** Fetches fresh statuses, because an index from before the read could be too low. */
  async #isCaughtUp(): Promise<boolean> {
    this.#signal.throwIfAborted();
    const { members, client } = this.#cluster;
    const statuses = await Promise.all(
      members.map(({ address }) => client.status(address, { timeoutMs: 2_000 }).catch(() => null)),
    );
    const leader = statuses.find((status) => status?.role === "leader");
    if (leader === undefined || leader === null) return false;
    return statuses.every((status) => status !== null && status.appliedIndex >= leader.commitIndex);
  }

  async #compare(): Promise<Comparison> {
    this.#progress.line("comparing every file on every node, byte for byte");
    const { members, clientConfig } = this.#cluster;
    const results: Comparison[] = [];
    for (const member of members) {
      const client = connectStore({ ...clientConfig, addresses: [member.address] });
      const reader = createNodeReader(client);
      try {
        results.push(await compareNode(this.#files, reader, member.id, this.#signal));
      } finally {
        await client.close();
      }
      this.#progress.bar("comparing", results.length, members.length);
    }
    return {
      compared: results.reduce((sum, { compared }) => sum + compared, 0),
      differences: results.flatMap(({ differences }) => differences),
    };
  }

  #summarize(
    failover: Failover,
    { compared, differences }: Comparison,
    more: Readonly<Record<string, number>>,
  ): DemoOutcome {
    for (const difference of differences.slice(0, 20)) this.#progress.line(difference);
    const files = this.#files.length;
    const withoutLeaderMs = Math.round(failover.withoutLeaderMs);
    const counts = `stored ${formatNumber(files)} files, ${formatNumber(this.#bytes)} bytes`;
    const summary = `${counts}; ${formatNumber(withoutLeaderMs)} ms without a leader; ${formatNumber(compared)} compared on ${nodes} nodes; ${differences.length} lost`;
    const rounded = Object.fromEntries(
      Object.entries(more).map(([name, value]) => [name, Math.round(value)]),
    );
    const json = {
      files,
      bytes: this.#bytes,
      nodes,
      withoutLeaderMs,
      compared,
      lost: differences.length,
      differences,
      ...rounded,
    };
    return { summary, exitCode: differences.length === 0 ? 0 : 1, json };
  }

  #getTerm(id: number): number {
    return this.#cluster.report().find((report) => report.id === id)?.status?.term ?? 0;
  }
}

/** @param client - A client that knows the address of only one node. */
function createNodeReader({ queries }: CoordinationClient): NodeReader {
  const options = { consistency: "stale", timeoutMs: stepTimeoutMs } as const;
  return {
    async keys(signal) {
      const keys: string[] = [];
      let cursor: string | undefined;
      do {
        const page = await queries.kvRange({ cursor }, { ...options, signal });
        keys.push(...page.entries.map(({ key }) => key));
        cursor = page.cursor;
      } while (cursor !== undefined);
      return keys;
    },
    async get(key, signal) {
      const entry = await queries.kvGet(key, { ...options, signal });
      return entry === undefined ? null : Buffer.from(entry.value);
    },
  };
}

/** Kills the leader and measures the failover. */
class LeaderKiller {
  readonly done: Promise<Failover>;
  readonly #cluster: DevCluster;
  readonly #progress: Progress;
  readonly #signal: AbortSignal;
  #resolve: (failover: Failover) => void = () => undefined;
  #reject: (reason: unknown) => void = () => undefined;
  #killed = 0;
  #killedAt = 0;
  #goneAt = Number.POSITIVE_INFINITY;
  isDone = false;

  constructor(cluster: DevCluster, progress: Progress, signal: AbortSignal) {
    this.#cluster = cluster;
    this.#progress = progress;
    this.#signal = signal;
    this.done = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.done.catch(() => undefined);
    signal.addEventListener("abort", () => this.#fail(signal.reason), { once: true });
  }

  /** Kills the leader. Later calls have no effect. */
  start(stored: number): void {
    if (this.#killed !== 0 || this.isDone) return;
    const leader = this.#cluster.leader();
    if (leader === null)
      return this.#fail(
        new Error("the cluster lost its leader before the kill; retry on a less busy machine"),
      );
    const pid = this.#cluster.report().find(({ id }) => id === leader)?.pid;
    this.#progress.line(
      `${formatNumber(stored)} files acknowledged; sending SIGKILL to the leader, node ${leader} (process ${pid})`,
    );
    this.#killed = leader;
    this.#killedAt = performance.now();
    this.#killAndAwaitElection(leader).catch((error: unknown) => this.#fail(error));
  }

  async #killAndAwaitElection(leader: number): Promise<void> {
    await this.#cluster.kill(leader);
    this.#goneAt = performance.now();
    const next = await this.#cluster.waitForLeader({
      timeoutMs: stepTimeoutMs,
      signal: this.#signal,
    });
    this.#progress.line(
      `node ${next} is the new leader, ${formatNumber(performance.now() - this.#killedAt)} ms after the kill`,
    );
  }

  /** Records an acknowledged write. It ends the failover if it started after the leader exited. */
  onWrite(startedAt: number): void {
    if (this.isDone || startedAt < this.#goneAt) return;
    const withoutLeaderMs = performance.now() - this.#killedAt;
    this.#progress.line(
      `first new write acknowledged ${formatNumber(withoutLeaderMs)} ms after the kill`,
    );
    this.isDone = true;
    this.#resolve({ killed: this.#killed, withoutLeaderMs });
  }

  #fail(reason: unknown): void {
    this.isDone = true;
    this.#reject(reason);
  }
}

/** Aborts the demo on a signal or a timeout, and always removes its directory. */
class Guard {
  readonly #controller = new AbortController();
  readonly #directory: string;
  readonly #limit: NodeJS.Timeout;
  cluster: DevCluster | null = null;
  exitCode = 1;

  constructor(directory: string) {
    this.#directory = directory;
    // Every in-flight call adds a listener.
    setMaxListeners(0, this.#controller.signal);
    this.#limit = setTimeout(
      () => this.#controller.abort(new Error(`timed out after ${timeoutMs} ms`)),
      timeoutMs,
    );
    process.on("SIGINT", this.#onInterrupt);
    process.on("SIGTERM", this.#onTerminate);
    process.on("exit", this.#removeDirectory);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  release(): void {
    clearTimeout(this.#limit);
    process.off("SIGINT", this.#onInterrupt);
    process.off("SIGTERM", this.#onTerminate);
    this.#removeDirectory();
  }

  readonly #onInterrupt = (): void => this.#stop("SIGINT", 130);
  readonly #onTerminate = (): void => this.#stop("SIGTERM", 143);
  readonly #removeDirectory = (): void => rmSync(this.#directory, { recursive: true, force: true });

  #stop(signal: string, exitCode: number): void {
    this.exitCode = exitCode;
    this.#controller.abort(new Error(`interrupted by ${signal}`));
  }
}
