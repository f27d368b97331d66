import { join } from "node:path";
import { aPath, checkArgument, getErrorCode, maxTimerMs, onAbort, sleep } from "@octopii/common";
import type { FileLock, Logger } from "@octopii/interfaces";
import { backgroundScheduler, nodeFileSystem, systemScheduler } from "@octopii/system";
import type { StoreDefinition } from "../../../definition/definition.js";
import { StoreError } from "../../../definition/errors.js";
import { type Link, openLink, type RemoteLink } from "../../../remote/client/connect.js";
import { getRelease } from "../../../schema/release.js";
import { completeOptions, isSingleNode } from "../../io/environment.js";
import { type Claim, claimMethod, getNodeLink, type NodeLink } from "../../node-link.js";
import { type StartOptions, startNode } from "../../start-node.js";
import type { StoreNode, StoreNodeDependencies } from "../../store-node.js";

/** The arguments of one call of `openStore`. */
export interface Application extends Pick<Claim, "isReloaded" | "loadedAt"> {
  readonly definition: StoreDefinition;
  readonly options: StartOptions;
  readonly dependencies: StoreNodeDependencies;
}

/** The process that a candidate runs in. */
interface CandidateOwner {
  readonly logger: Logger;
  isServer(): boolean;
}

const pollMs = 250;
/** A successor polls faster, so that it gets the lock before the other processes do. */
const successorPollMs = 20;
/** How long a process that has closed its node leaves the lock to the others. */
const yieldMs = 2_000;
const claimTimeoutMs = 5_000;
/** How long code that failed to start after a takeover leaves another process's node running. */
const takeoverBackoffMs = 60_000;

/** Outlives a candidate, because the next call replaces one that has failed. */
const failedTakeovers = new WeakMap<Application, { error: unknown; until: number }>();

/** Keeps the process alive until the returned function is called. */
export const holdProcess = (): (() => void) =>
  systemScheduler.setTimer(maxTimerMs, () => undefined).cancel;

/**
 * Runs the node of a data directory whenever no other process does, and otherwise connects to that
 * process. It keeps its own process alive only while it starts or closes.
 */
export class Candidate {
  /** The options, completed from the environment. */
  readonly options: StartOptions;
  /** Resolves after the first attempt to start or reach the node, or rejects with the failure. */
  readonly ready: Promise<void>;
  isReady = false;
  /** Null while no node can be used. `lastError` then has the reason, if there is one. */
  link: Link | null = null;
  lastError: unknown;
  /** Whether `lastError` has ended the attempts. */
  hasFailed = false;
  /** The link to the node that runs in this process. */
  local: NodeLink | null = null;
  readonly #application: Application;
  readonly #owner: CandidateOwner;
  readonly #claim: Omit<Claim, "isServer">;
  readonly #closing = new AbortController();
  readonly #done: Promise<void>;
  #remote: RemoteLink | null = null;
  #isSuccessor = false;
  #yieldsUntil = 0;
  #onReady: () => void = () => undefined;

  /**
   * @param previous - Settles when this process has closed its previous node.
   * @throws {CoreError} `CONFIGURATION_INVALID`.
   */
  constructor(application: Application, owner: CandidateOwner, previous: Promise<void>) {
    const { definition, options, dependencies, isReloaded, loadedAt } = application;
    this.options = completeOptions(definition.name, options, dependencies.logger);
    checkArgument("openStore()", "options.directory", this.options.directory, aPath);
    this.#application = application;
    this.#owner = owner;
    this.#claim = { ...getRelease(definition), isReloaded, loadedAt };
    const attempted = new Promise<void>((resolve) => {
      this.#onReady = resolve;
    });
    const running = previous.then(() => this.#run());
    this.#done = running.catch((error: unknown) => {
      this.link = null;
      this.lastError = error;
      this.hasFailed = true;
      if (this.isReady) owner.logger.error({ error }, "Store unavailable; the next call retries");
    });
    const release = holdProcess();
    this.ready = Promise.race([attempted, running]).finally(release);
    // If no call is waiting, the next one repeats the attempt and reports its error.
    this.ready.then(
      () => (this.isReady = true),
      () => undefined,
    );
  }

  /** Closes the node or the connection. It logs a failure instead of rejecting. */
  close(): Promise<void> {
    this.#closing.abort();
    if (this.#remote !== null) void this.#remote.close();
    return this.#done.finally(holdProcess());
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    try {
      while (!signal.aborted) {
        if (this.link === null && performance.now() >= this.#yieldsUntil) await this.#tryToOwn();
        if (!signal.aborted) await this.#sendClaim();
        this.#onReady();
        await sleep(backgroundScheduler, this.#isSuccessor ? successorPollMs : pollMs, signal);
      }
    } finally {
      this.link = null;
      await this.#remote?.close();
    }
  }

  /** Returns when the node has closed, or at once if another process has the directory. */
  async #tryToOwn(): Promise<void> {
    const { definition, options, dependencies } = this.#application;
    const { fileSystem = nodeFileSystem, runtime } = dependencies;
    const directory = this.options.directory as string;
    // Only members use QUIC, and a node warns if a bundle lacks its binary.
    const isTcpOnly = isSingleNode(this.options) && !this.options.transport;
    const resolved = { ...options, directory, ...(isTcpOnly && { transport: "tcp" as const }) };
    // A node writes to its directory and binds its port before it locks its log, so processes that
    // start together need an earlier lock.
    const path = join(directory, "candidates");
    let lock: FileLock | undefined;
    try {
      await fileSystem.makeDirectory(path);
      lock = await fileSystem.lock(path);
      await lock.confirm();
      // An engine in memory still has the rows of the last node that used it.
      if (options.engine && !options.engine.persistence) await options.engine.restore(noRows());
      const all = runtime ? dependencies : { scheduler: backgroundScheduler, ...dependencies };
      await this.#serve(await startNode(definition, resolved, all));
    } catch (error) {
      const code = getErrorCode(error);
      if (code !== "ELOCKED" && code !== "OCTOPII_WALRUS_LOCKED") {
        const until = performance.now() + takeoverBackoffMs;
        if (this.#isSuccessor) failedTakeovers.set(this.#application, { error, until });
        throw error;
      }
      this.lastError = error;
    } finally {
      await lock?.release();
    }
  }

  async #serve(node: StoreNode): Promise<void> {
    const { logger } = this.#owner;
    const local = getNodeLink(node.cluster);
    const ended = new AbortController();
    const end = (): void => ended.abort(new StoreError("OCTOPII_CLOSED", "The node is closing."));
    const stopListening = onAbort(this.#closing.signal, end);
    if (this.#closing.signal.aborted) end();
    node.cluster.events.on("node:stopped", end);
    local.onClaim = (claim) => {
      const own = { ...this.#claim, isServer: this.#owner.isServer() };
      if (claim.isServer && outranks(claim, own)) end();
      return ended.signal.aborted;
    };
    void this.#remote?.close();
    this.#remote = null;
    this.#isSuccessor = false;
    failedTakeovers.delete(this.#application);
    this.lastError = undefined;
    this.local = local;
    this.link = {
      send: local.send,
      reader: local.reader,
      open: endSessionsWith(local, ended.signal),
    };
    this.#onReady();
    if (!ended.signal.aborted) await new Promise((resolve) => onAbort(ended.signal, resolve));
    stopListening();
    const release = holdProcess();
    await node.close().catch((error) => logger.error({ error }, "Closing the node failed"));
    release();
    this.link = this.local = null;
    this.#yieldsUntil = performance.now() + yieldMs;
  }

  /** Checks that the owner is running, and whether this process may use it or should replace it. */
  async #sendClaim(): Promise<void> {
    const { definition } = this.#application;
    const failed = failedTakeovers.get(this.#application);
    if (failed !== undefined && performance.now() < failed.until) throw failed.error;
    const isServer = this.#owner.isServer();
    this.#remote ??= this.#connect();
    const limits = { timeoutMs: claimTimeoutMs, retry: false };
    const owner = await this.#remote.opening
      .then((client) => client.call(claimMethod, { ...this.#claim, isServer }, limits))
      .catch((error: unknown) => {
        // The lock's error is more useful, because it names the owner.
        this.lastError ??= error;
        return null;
      });
    this.link = null;
    if (owner === null) return;
    this.#isSuccessor = isServer && owner.isYielding;
    if (owner.isYielding) return;
    if (!isServer && owner.fingerprint !== getRelease(definition, owner.ignoresText).fingerprint) {
      const message = `Another process runs the store in ${this.options.directory} with different code, so this script's calls would not run its own handlers. Restart that process with this code, or stop it. If only a bundler makes the code differ, set "release" in defineStore(). If this process is a server, call store.start() first, and it takes over.`;
      throw new StoreError("OCTOPII_STORE_SCHEMA_MISMATCH", message);
    }
    this.lastError = undefined;
    this.link = this.#remote;
  }

  #connect(): RemoteLink {
    const { name, version, release } = this.#application.definition;
    const { directory, certificates, credentials, transport, maxEntryBytes } = this.options;
    const given = { directory, certificates, credentials, transport, maxEntryBytes };
    const defined = Object.entries(given).filter(([, value]) => value !== undefined);
    return openLink(
      { name, version, release, ...Object.fromEntries(defined) },
      { scheduler: backgroundScheduler, logger: this.#owner.logger },
    );
  }
}

async function* noRows(): AsyncGenerator<never> {
  yield* [];
}

/**
 * Orders a server's claim by version, then release. If the code still differs, it outranks a script
 * or a server that loaded earlier. No two claims outrank each other.
 */
function outranks(claim: Claim, own: Claim): boolean {
  if (claim.version !== own.version) return claim.version > own.version;
  if (claim.number !== own.number) return claim.number > own.number;
  const isDifferent = claim.isReloaded || claim.fingerprint !== own.fingerprint;
  return isDifferent && (!own.isServer || claim.loadedAt > own.loadedAt);
}

/** A session in this process has no connection whose loss would end it when the node closes. */
function endSessionsWith(link: Link, ended: AbortSignal): Link["open"] {
  return async function* (commands, signal) {
    ended.throwIfAborted();
    const session = new AbortController();
    const listeners = [ended, signal].map((one) => onAbort(one, (why) => session.abort(why)));
    try {
      yield* link.open(commands, session.signal);
    } finally {
      for (const remove of listeners) remove();
    }
  };
}
