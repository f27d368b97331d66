import { PendingWork, settlesWithin } from "@octopii/common";
import type { Lifecycle } from "../context/lifecycle.ts";
import { createNodeContext, type NodeContext } from "../context/node-context.ts";
import { RunningTransfers } from "../files/running-transfers.ts";
import { type EmbeddedNodeDependencies, resolveDependencies } from "../options/dependencies.ts";
import { RetryContext } from "../protocol/retry.ts";
import { LeaderPolls } from "../rpc/leader-polls.ts";
import { expectRecovered } from "../rpc/query-runner.ts";
import { ServiceRegistry } from "../rpc/service-registry.ts";
import { prepareBackup } from "../storage/backup/backed-up-node.ts";
import type { CallOptions } from "../types/call-options.ts";
import { CoreError, closedNodeError } from "../types/errors.ts";
import type { NodeConfig } from "../types/node-options.ts";
import type { NodeStatus } from "../types/status.ts";
import { drainNode } from "./drain-node.ts";
import { LeaderTasks } from "./leader-tasks.ts";
import { getStatus } from "./node-status.ts";
import { openNode, type RunningNode } from "./open-node.ts";

/** How long `close()` waits for the running puts and reads of files. */
const maxTransfersMs = 5_000;

/**
 * Starts and closes a node, decides whether it accepts a call, and gives each call its deadline and
 * retries. `openNode` opens the components.
 */
export class NodeLifecycle implements Lifecycle<RunningNode> {
  readonly context: NodeContext;
  readonly services: ServiceRegistry;
  readonly leaderTasks: LeaderTasks;
  /** The proposals and queries that `close()` waits for. */
  readonly pending: PendingWork = new PendingWork();
  readonly transfers: RunningTransfers;
  readonly leaderPolls: LeaderPolls;
  running: RunningNode | null = null;
  isAccepting = true;
  readonly #closed = new AbortController();
  #starting: Promise<void> | null = null;
  #closing: Promise<void> | null = null;

  constructor(config: NodeConfig, provided: EmbeddedNodeDependencies) {
    const dependencies = resolveDependencies(provided, config, () => this.close());
    const { scheduler } = dependencies;
    this.context = createNodeContext(config, dependencies);
    this.transfers = new RunningTransfers(this.context);
    this.services = new ServiceRegistry(dependencies);
    this.leaderTasks = new LeaderTasks(this.context);
    this.leaderPolls = new LeaderPolls(() => this.status(), this.context.events.emitter, scheduler);
  }

  get isClosing(): boolean {
    return this.#closing !== null;
  }

  get isStopped(): boolean {
    return this.running === null || this.running.group.raft.stoppedBy !== null || !this.isAccepting;
  }

  status(): NodeStatus {
    return getStatus(this.context, this.running, this.isStopped);
  }

  /** @param serve - Registers the handlers of calls, once the components are open. */
  start(serve: (running: RunningNode) => void): Promise<void> {
    if (this.#closing !== null)
      return Promise.reject(
        new CoreError(
          "OCTOPII_CLOSED",
          "The node is closed and cannot be restarted. Create a new one.",
        ),
      );
    this.#starting ??= this.#start(serve);
    // `close()` awaits `#starting` before it closes the member, which ends this wait. The wait
    // therefore cannot be a part of `#starting`.
    return this.#starting.then(() => this.running?.bootstrap.finishListening());
  }

  close(): Promise<void> {
    this.#closing ??= this.#shutDownInTime();
    return this.#closing;
  }

  async #start(serve: (running: RunningNode) => void): Promise<void> {
    const { context, services } = this;
    const { signal } = this.#closed;
    if (context.config.backup) await prepareBackup(context, signal);
    this.running = await openNode(context, services, signal);
    serve(this.running);
    this.leaderTasks.start(this.running.group);
  }

  /** Settles like the shutdown, or rejects with `TIMEOUT` after `closeTimeoutMs`. */
  async #shutDownInTime(): Promise<void> {
    const { config, dependencies } = this.context;
    if (await settlesWithin(this.#shutDown(), config.closeTimeoutMs, dependencies.scheduler))
      return;
    // Stops the timers. The files are closed later, if the disk recovers.
    void dependencies.tasks.close();
    const message = `Node ${config.id} did not close within ${config.closeTimeoutMs} ms: the disk or the state machine does not respond. ${config.directory} may still be locked. Check the disk and end the process; acknowledged writes are safe.`;
    throw new CoreError("OCTOPII_TIMEOUT", message, { outcome: "unknown" });
  }

  async #shutDown(): Promise<void> {
    const { config, lane, dependencies } = this.context;
    // The last quarter is for closing the connections and the files.
    const uploadDeadline = dependencies.clock.now() + 0.75 * config.closeTimeoutMs;
    // The backup needs some of that time for the puts that end last.
    const transfersMs = Math.min(maxTransfersMs, 0.625 * config.closeTimeoutMs);
    const transfersDeadline = dependencies.clock.now() + transfersMs;
    this.leaderPolls.close();
    this.running?.releaseLeader?.close();
    this.#closed.abort(closedNodeError());
    const tasksEnded = this.leaderTasks.close();
    // A run may still have to record its last step, or the next leader's run would repeat it. The
    // node therefore keeps leading and accepting calls while it waits for the runs.
    if (this.leaderTasks.isRunning) await tasksEnded;
    if (this.running === null) this.isAccepting = false;
    else await drainNode(this.running, this);
    // The continuous backup keeps uploading meanwhile.
    await this.transfers.drain(
      transfersDeadline,
      () => this.running?.group.raft.stoppedBy === null,
    );
    await this.running?.continuousBackup?.flush(uploadDeadline);
    this.context.retryTimers.close(closedNodeError());
    this.running?.forwarder.close(closedNodeError("unknown"));
    // Let a start in progress finish, or fail and clean up, before closing anything.
    await this.#starting?.catch(() => undefined);
    await tasksEnded;
    await lane.close();
    await (this.running?.close() ?? dependencies.tasks.close());
  }

  /** A node that may not vote yet still forwards requests, if it knows a leader. */
  expectReady(isAccepted?: boolean): RunningNode {
    const running = this.expectRunning(isAccepted);
    if (running.group.raft.leaderId === 0) expectRecovered(running);
    return running;
  }

  /** @param isAccepted - Stays true for the retries of a call that began before `close()`. */
  expectRunning(isAccepted: boolean = this.isAccepting): RunningNode {
    if (this.running !== null && isAccepted) return this.running;
    throw this.#closing === null
      ? new CoreError("OCTOPII_CLOSED", "The node has not been started. Await start() first.")
      : closedNodeError();
  }

  readonly createRetryContext = (options: CallOptions): RetryContext => {
    const { config, clock, retryTimers } = this.context;
    const { requestTimeoutMs: limitMs } = config;
    return new RetryContext(clock, retryTimers, options, limitMs, this.describeUnreachable);
  };

  readonly describeUnreachable = (): string[] => {
    if (this.running === null) return [];
    const { links, getJoinFailure } = this.running;
    return [...links.describeUnreachable(), getJoinFailure()].filter((cause) => cause !== null);
  };
}
