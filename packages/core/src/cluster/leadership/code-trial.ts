import { objectOrEmpty } from "@octopii/common";
import type { RaftGroup } from "../../replication/raft-group.js";
import type { ScreenHooks } from "../../types/screened.js";
import type { HandoverSettings } from "./handover.js";

/** How often a failed migration is tried again, since a command may have corrected the data. */
const retryIntervalMs = 10_000;

/**
 * Checks that the code of a starting node can use the state of its typed machine, or migrate a copy
 * of it. The node is not ready before that, so a rolling deploy of a faulty migration, or a
 * rollback past a migration, stops at its first node.
 *
 * The trial never waits for the real migration, which needs the deploy to reach a majority. An old
 * node that has passed stays ready after that migration, because an orchestrator may wait for it to
 * be ready before replacing it.
 */
export class CodeTrial {
  readonly #context: HandoverSettings;
  readonly #group: RaftGroup;
  readonly #hooks: ScreenHooks;
  #hasPassed = false;
  #failure: {
    readonly message: string;
    readonly stateVersion: number;
    readonly retryAt: number;
  } | null = null;

  constructor(context: HandoverSettings, group: RaftGroup, hooks: ScreenHooks) {
    this.#context = context;
    this.#group = group;
    this.#hooks = hooks;
  }

  get hasPassed(): boolean {
    return this.#hasPassed;
  }

  /** Whether this node has failed to convert the current version of the state. */
  get hasMigrationFailed(): boolean {
    return this.#failure?.stateVersion === this.#hooks.stateVersion;
  }

  /** Runs the trial if it is due. It never rejects. */
  async run(): Promise<void> {
    const { raft, stateMachine } = this.#group;
    if (!this.#isDue() || raft.leaderId === 0) return;
    // A node that replays its log passes through old versions, which rolled-back code could use.
    const timeoutMs = this.#context.config.electionTimeoutMs;
    const index = await raft.readIndex({ timeoutMs }).catch(() => null);
    if (index === null || !stateMachine.canQuery || !this.#isDue()) return;
    try {
      // This also finds code that declares another kind of state without a new version.
      this.#hooks.tryMigration();
      this.#hasPassed = true;
      this.#failure = null;
    } catch (error) {
      this.recordFailure(error as Error);
    }
  }

  /** Takes the error of a migration, whether it ran on a copy or for the log. */
  recordFailure(error: Error): void {
    const { clock, logger } = this.#context.dependencies;
    if (error.message !== this.#failure?.message)
      logger.error({ error, stack: objectOrEmpty(error.cause).stack }, "Migration failed");
    this.#hasPassed = false;
    this.#failure = {
      message: error.message,
      stateVersion: this.#hooks.stateVersion,
      retryAt: clock.now() + retryIntervalMs,
    };
  }

  #isDue(): boolean {
    if (this.#hasPassed || this.#hooks.stateVersion > this.#hooks.release.version) return false;
    if (this.#failure === null || !this.hasMigrationFailed) return true;
    return this.#context.dependencies.clock.now() >= this.#failure.retryAt;
  }
}
