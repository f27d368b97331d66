import type { NodeId, Timer } from "@octopii/interfaces";
import { listMembers } from "@octopii/raft";
import { RaftServerError } from "../errors.ts";
import type { MemberParts } from "../member/member-parts.ts";

const maxListenMs = 3_000;
/** A member dials a missing one at least once in two backoffs, so it dials about three times. */
const listenBackoffs = 6;
const listenSteps = 30;
const probationSteps = 60;
const probationStepMs = 1_000;

/**
 * Protects a cluster from its founder, if that is rebuilt with an empty disk and with the options
 * of its first day. Such a node lists only itself, so it looks new. The real members keep dialing
 * its address, which gives two defenses:
 *
 * 1. The node listens before it creates a cluster. If a member dials it meanwhile, it learns that
 *    the cluster exists, and creates none.
 * 2. The new cluster is then on probation for a minute of running, or until it has a second member.
 *    Contact with another cluster stops the node, and keeps it from starting again.
 *
 * Later contact only raises an alarm, because a forgotten machine must not stop a cluster that is
 * in use. Both periods are counted in short timers. A single timer would expire while the process
 * is paused, and fire before the node has read the connections that arrived meanwhile.
 */
export class FounderGuard {
  readonly #member: MemberParts;
  readonly #onListened: () => void;
  #listening: "notStarted" | "running" | "passed" = "notStarted";
  #timer: Timer | null = null;
  /** The callers of `finishListening()`. Null once they have been released. */
  #waiters: (() => void)[] | null = [];

  /** @param onListened - Called when `hasListened()` becomes true. */
  constructor(member: MemberParts, onListened: () => void) {
    this.#member = member;
    this.#onListened = onListened;
  }

  /** @throws {RaftServerError} `MEMBERS_MISMATCH` if another cluster has stopped this node. */
  start(): void {
    const { contestedBy } = this.#member.directory.state;
    if (contestedBy !== undefined) throw this.#createError(contestedBy);
    if (this.#isOnProbation) this.startProbation();
  }

  /** Whether the node has listened for long enough. The first call starts to listen. */
  hasListened(): boolean {
    if (this.#listening === "notStarted") this.#listen();
    return this.#listening === "passed";
  }

  /** Resolves when the node stops listening or `releaseWaiters()` is called. */
  async finishListening(): Promise<void> {
    if (this.#listening === "running" && this.#waiters !== null)
      await new Promise<void>((resolve) => this.#waiters?.push(resolve));
  }

  /** Call this when the node has found an existing cluster, and so will create none. */
  releaseWaiters(): void {
    for (const resolve of this.#waiters ?? []) resolve();
    this.#waiters = null;
  }

  /** Call this when the node has created its cluster. */
  startProbation(): void {
    const { directory } = this.#member;
    if (directory.state.isOnProbation === undefined) return;
    const end = (): void => directory.updateInBackground({ isOnProbation: undefined });
    this.#countDown(probationSteps, probationStepMs, end, () => this.#hasSecondMember);
  }

  onOtherCluster(peer: NodeId): void {
    if (!this.#isOnProbation || this.#hasSecondMember) return;
    const { directory, scheduler, raft } = this.#member;
    this.close();
    // A supervisor restarts the node, which would then serve until the next contact. Closing the
    // member waits for this write.
    directory.updateInBackground({ isOnProbation: undefined, contestedBy: peer });
    scheduler.nextTurn(() => raft.fail(this.#createError(peer)));
  }

  close(): void {
    this.#timer?.cancel();
    this.releaseWaiters();
  }

  /** The flag precedes the cluster, so the node may have found an existing one instead. */
  get #isOnProbation(): boolean {
    const { isOnProbation, bootstrapIds } = this.#member.directory.state;
    return isOnProbation === true && bootstrapIds?.length === 1;
  }

  get #hasSecondMember(): boolean {
    return listMembers(this.#member.raft.status().configuration).length > 1;
  }

  #listen(): void {
    const { directory, raft, logger, config } = this.#member;
    const durationMs = Math.min(maxListenMs, listenBackoffs * config.reconnectMaxMs);
    this.#listening = "running";
    logger.info({ durationMs }, "Listening for an existing cluster before creating one");
    this.#countDown(listenSteps, durationMs / listenSteps, () => {
      const pass = (): void => {
        this.#listening = "passed";
        this.#onListened();
      };
      void directory
        .update({ isOnProbation: true })
        .then(pass, (error: unknown) => raft.fail(error))
        .finally(() => this.releaseWaiters());
    });
  }

  #countDown(steps: number, stepMs: number, onEnd: () => void, endsEarly?: () => boolean): void {
    this.#timer = this.#member.scheduler.setTimer(stepMs, () => {
      if (steps <= 1 || endsEarly?.()) onEnd();
      else this.#countDown(steps - 1, stepMs, onEnd, endsEarly);
    });
  }

  #createError(peer: NodeId): RaftServerError {
    const { id, directory } = this.#member.config;
    return new RaftServerError(
      "OCTOPII_RAFT_SERVER_MEMBERS_MISMATCH",
      `Node ${id} has created a cluster alone, but node ${peer} belongs to another cluster with the same name and expects this node there. To return to that cluster, move ${directory} away, and list all members in the options; any writes that this node acknowledged are only in that directory. To keep the new cluster instead, stop the nodes of the other one, and run "octopii recover" or recoverRaftServer() on this node.`,
    );
  }
}
