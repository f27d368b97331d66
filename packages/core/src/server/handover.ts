import { type PendingWork, settlesWithin } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { cborCodec, defineMethod, type Method, voidCodec } from "@octopii/rpc";
import type { NodeContext, RunningNode } from "./node-context.js";
import type { StartedNode } from "./rpc/forwarder.js";

/** Returns whether the receiving member can take over from a closing leader. */
export const handoverMethod: Method<void, boolean> = defineMethod("octopii.handover", {
  request: voidCodec,
  response: cborCodec<boolean>(),
});

/** How often a wait checks whether it can still succeed. Success itself ends it immediately. */
const checkIntervalMs = 5;
/** How long to wait for a more up-to-date voter once another has responded. */
const maxPreferenceMs = 20;

/** @param isWilling - Whether this node stays up and has elections enabled. */
export function serveHandover({ rpc, group }: RunningNode, isWilling: () => boolean): void {
  const { raft, stateMachine, alarms } = group;
  rpc.router.handle(
    handoverMethod,
    () =>
      isWilling() &&
      !raft.isRecovering &&
      !raft.status().isDiverged &&
      stateMachine.halt === null &&
      !alarms.get("stateDamaged"),
  );
}

/** Runs the steps of {@link Handover} for a node that closes. */
export async function handOver(
  context: NodeContext,
  running: StartedNode,
  pending: PendingWork,
  stopAccepting: () => void,
): Promise<void> {
  const handover = new Handover(context, running);
  if (context.dependencies.beforeClose !== null) await handover.drainApplication();
  stopAccepting();
  running.forwarder.isResigning = true;
  await handover.transferLeadership();
  running.forwarder.isResigning = false;
  await handover.drain(pending.waitUntilIdle());
}

/**
 * The steps of `close()` that need a running Raft group. Each ends at a shared deadline, or as soon
 * as too few members are connected for it to succeed. None rejects. A leader whose state is damaged
 * transfers its leadership in the same way.
 */
export class Handover {
  readonly #context: NodeContext;
  readonly #running: Pick<RunningNode, "group" | "memberCalls" | "peers">;
  readonly #deadline: number;
  #leaderlessSince: number | null = null;
  /** The result of a probe that {@link drainApplication} has made. */
  #successor: NodeId | null | undefined;

  constructor(context: NodeContext, running: Pick<RunningNode, "group" | "memberCalls" | "peers">) {
    const { electionTimeoutMs, closeTimeoutMs } = context.config;
    this.#context = context;
    this.#running = running;
    this.#deadline =
      context.dependencies.clock.now() + Math.min(3 * electionTimeoutMs, closeTimeoutMs / 2);
  }

  /** Runs the application's `beforeClose`. */
  async drainApplication(): Promise<void> {
    const { beforeClose, clock, logger } = this.#context.dependencies;
    const controller = new AbortController();
    const run = async (): Promise<void> => beforeClose?.(controller.signal);
    const finished = run().catch((error: unknown) => logger.error({ error }, "beforeClose failed"));
    // Leave time for the transfer, since this node's disk may be what the application waits for.
    const until = clock.now() + (this.#deadline - clock.now()) / 3;
    const isDrained = await this.#wait(finished, () => clock.now() < until && this.#canCommit());
    // The application serves remote calls until the abort, so they do not wait for the probe.
    if (isDrained && this.#canTransfer()) this.#successor = await this.#chooseSuccessor(new Set());
    controller.abort();
  }

  /** Waits for work that needs the cluster. */
  async drain(work: Promise<unknown>): Promise<void> {
    await this.#wait(work, () => this.#canCommit());
  }

  /** Makes another voter the leader, if this node leads. Source: Raft thesis §3.10. */
  async transferLeadership(): Promise<void> {
    const { raft } = this.#running.group;
    const { logger } = this.#context.dependencies;
    const tried = new Set<NodeId>();
    while (this.#canTransfer()) {
      const isChosen = tried.size === 0 && this.#successor !== undefined;
      const target = isChosen ? (this.#successor ?? null) : await this.#chooseSuccessor(tried);
      if (target === null) break;
      tried.add(target);
      const transfer = raft.transferLeadership(target).then(
        () => logger.info({ target }, "Leadership handed over"),
        (error: unknown) => {
          if (raft.status().role === "leader" && this.#isConnected(target))
            logger.warn({ error, target }, "Leadership handover failed");
        },
      );
      await this.#wait(transfer, () => this.#hasQuorum() && this.#isConnected(target));
    }
  }

  /** Returns the most up-to-date voter that responds and can lead. A connection proves neither. */
  async #chooseSuccessor(excluded: ReadonlySet<NodeId>): Promise<NodeId | null> {
    const { configuration, progress } = this.#running.group.raft.status();
    const candidates = progress
      .filter(({ id }) => configuration.voters.includes(id) && !excluded.has(id))
      .filter(({ id }) => this.#isConnected(id))
      .sort((a, b) => b.matchIndex - a.matchIndex);
    if (candidates.length === 0) return null;
    const able = new Set<NodeId>();
    const probes = candidates.map(async ({ id, matchIndex }) => {
      if (!(await this.#canLead(id))) return;
      able.add(id);
      return matchIndex;
    });
    const { clock } = this.#context.dependencies;
    let preferUntil = Number.POSITIVE_INFINITY;
    const isDecided = new Promise<unknown>((resolve) => {
      void Promise.all(probes).then(resolve);
      for (const probe of probes)
        void probe.then((matchIndex) => {
          if (matchIndex === undefined) return;
          if (matchIndex === candidates[0]?.matchIndex) resolve(null);
          preferUntil = Math.min(preferUntil, clock.now() + maxPreferenceMs);
        });
    });
    await this.#wait(isDecided, () => clock.now() < preferUntil);
    if (clock.now() >= this.#deadline) return null;
    return candidates.find(({ id }) => able.has(id))?.id ?? null;
  }

  /** Returns false if the member does not respond. */
  async #canLead(member: NodeId): Promise<boolean> {
    const timeoutMs = this.#context.config.electionTimeoutMs / 2;
    try {
      return await this.#running.memberCalls.callNow(member, handoverMethod, undefined, {
        timeoutMs,
      });
    } catch {
      return false;
    }
  }

  /** Returns whether `work` has settled. */
  async #wait(work: Promise<unknown>, canSucceed: () => boolean): Promise<boolean> {
    const { clock, scheduler } = this.#context.dependencies;
    const { raft } = this.#running.group;
    while (clock.now() < this.#deadline && raft.stoppedBy === null && canSucceed())
      if (await settlesWithin(work, checkIntervalMs, scheduler)) return true;
    return false;
  }

  #canTransfer(): boolean {
    return this.#running.group.raft.leaderId === this.#context.config.id && this.#hasQuorum();
  }

  #canCommit(): boolean {
    const { config, dependencies } = this.#context;
    const { leaderId } = this.#running.group.raft;
    if (leaderId !== 0)
      return leaderId === config.id ? this.#hasQuorum() : this.#isConnected(leaderId);
    // Wait for a transfer, but not for an election: the other members may be closing too.
    this.#leaderlessSince ??= dependencies.clock.now();
    const leaderlessMs = dependencies.clock.now() - this.#leaderlessSince;
    return this.#hasQuorum() && leaderlessMs < config.electionTimeoutMs / 4;
  }

  #isConnected(member: NodeId): boolean {
    return member !== this.#context.config.id && this.#running.peers.connectionTo(member) !== null;
  }

  #hasQuorum(): boolean {
    const { voters } = this.#running.group.raft.status().configuration;
    const reachable = voters.filter(
      (id) => id === this.#context.config.id || this.#isConnected(id),
    );
    return reachable.length > voters.length / 2;
  }
}
