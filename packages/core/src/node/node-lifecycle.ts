import { PendingWork } from "@octopii/common";
import { type EmbeddedNodeDependencies, resolveDependencies } from "../options/dependencies.js";
import { RetryContext } from "../protocol/retry.js";
import { Forwarder } from "../rpc/forwarder.js";
import { LeaderPolls } from "../rpc/leader-polls.js";
import { LiveRunner } from "../rpc/live-runner.js";
import { expectRecovered, QueryRunner } from "../rpc/query-runner.js";
import { createBackedUpNode, prepareBackup } from "../storage/backup/backed-up-node.js";
import type { RunningBackup } from "../types/backup-extension.js";
import type { CallOptions } from "../types/call-options.js";
import { CoreError, closedNodeError } from "../types/errors.js";
import type { NodeConfig } from "../types/node-options.js";
import type { NodeStatus } from "../types/status.js";
import { drainNode } from "./drain-node.js";
import { limitCloseTime } from "./limit-close-time.js";
import { createNodeContext, type NodeContext, type RunningNode } from "./node-context.js";
import { getStatus } from "./node-status.js";
import { openNode } from "./open-node.js";

export type StartedNode = RunningNode & {
  readonly forwarder: Forwarder;
  readonly live: LiveRunner;
};

/**
 * Starts and closes a node, decides whether it accepts a call, and gives each call its deadline and
 * retries. `openNode` opens the components.
 */
export class NodeLifecycle {
  readonly context: NodeContext;
  readonly queries: QueryRunner;
  /** The proposals and queries that `close()` waits for. */
  readonly pending: PendingWork = new PendingWork();
  readonly leaderPolls: LeaderPolls;
  continuousBackup: RunningBackup | undefined;
  running: StartedNode | null = null;
  isAccepting = true;
  readonly #closed = new AbortController();
  #starting: Promise<void> | null = null;
  #closing: Promise<void> | null = null;

  constructor(config: NodeConfig, provided: EmbeddedNodeDependencies) {
    const dependencies = resolveDependencies(provided, config, () => this.close());
    const { clock, scheduler } = dependencies;
    this.context = createNodeContext(config, dependencies);
    this.queries = new QueryRunner(clock, scheduler);
    this.leaderPolls = new LeaderPolls(() => this.status(), this.context.events.emitter, scheduler);
  }

  get isClosing(): boolean {
    return this.#closing !== null;
  }

  get isStopped(): boolean {
    return this.running === null || this.running.group.raft.stoppedBy !== null || !this.isAccepting;
  }

  status(): NodeStatus {
    const lastBackupAt = this.continuousBackup?.restorableAt ?? null;
    return getStatus(this.context, this.running, this.isStopped, lastBackupAt);
  }

  /** @param serve - Registers the handlers of calls, once the components are open. */
  start(serve: (running: StartedNode) => void): Promise<void> {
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
    this.#closing ??= limitCloseTime(this.context, this.#shutDown());
    return this.#closing;
  }

  async #start(serve: (running: StartedNode) => void): Promise<void> {
    const { backup } = this.context.config;
    if (backup) await prepareBackup(this.context, this.#closed.signal);
    const running = await openNode(this.context, this.#closed.signal);
    this.continuousBackup = backup?.start(createBackedUpNode(this.context, running));
    const parts = { ...running, forwarder: new Forwarder(this.context, running) };
    const live = new LiveRunner(this.context, parts, this.queries, this.#closed.signal);
    this.running = { ...parts, live };
    serve(this.running);
    this.context.leaderTasks.start(running.group);
  }

  async #shutDown(): Promise<void> {
    const { config, lane, dependencies } = this.context;
    // The last quarter is for closing the connections and the files.
    const uploadDeadline = dependencies.clock.now() + 0.75 * config.closeTimeoutMs;
    this.leaderPolls.close();
    this.running?.releaseLeader?.close();
    this.#closed.abort(closedNodeError());
    const tasksEnded = this.context.leaderTasks.close();
    // A run may still have to record its last step, or the next leader's run would repeat it. The
    // node therefore keeps leading and accepting calls while it waits for the runs.
    if (this.context.leaderTasks.isRunning) await tasksEnded;
    const stopAccepting = (): boolean => (this.isAccepting = false);
    if (this.running === null) stopAccepting();
    else await drainNode(this.context, this.running, this.pending, stopAccepting);
    await this.continuousBackup?.flush(uploadDeadline);
    this.context.retryTimers.close(closedNodeError());
    this.running?.forwarder.close(closedNodeError("unknown"));
    // Let a start in progress finish, or fail and clean up, before closing anything.
    await this.#starting?.catch(() => undefined);
    await tasksEnded;
    await lane.close();
    await (this.running?.close() ?? dependencies.tasks.close());
  }

  /** A node that may not vote yet still forwards requests, if it knows a leader. */
  readonly expectReady = (isAccepted?: boolean): StartedNode => {
    const running = this.expectRunning(isAccepted);
    if (running.group.raft.leaderId === 0) expectRecovered(running);
    return running;
  };

  /** @param isAccepted - Stays true for the retries of a call that began before `close()`. */
  expectRunning(isAccepted: boolean = this.isAccepting): StartedNode {
    if (this.running !== null && isAccepted) return this.running;
    throw this.#closing === null
      ? new CoreError("OCTOPII_CLOSED", "The node has not been started. Await start() first.")
      : closedNodeError();
  }

  readonly createRetryContext = (options: CallOptions): RetryContext => {
    const { clock } = this.context.dependencies;
    const { requestTimeoutMs: limitMs } = this.context.config;
    return new RetryContext(
      clock,
      this.context.retryTimers,
      options,
      limitMs,
      this.describeUnreachable,
    );
  };

  readonly describeUnreachable = (): string[] => {
    if (this.running === null) return [];
    const { links, joining } = this.running;
    return [...links.describeUnreachable(), joining.getFailure()].filter((cause) => cause !== null);
  };
}
