import { isCoreError } from "@octopii/core";
import type { Scheduler, Timer } from "@octopii/interfaces";
import type { SeededRandom } from "@octopii/testing";
import type { FaultAtlas } from "../nemesis/fault-atlas.ts";
import {
  isMembershipChange,
  isRestart,
  type RequestKind,
  type RestartKind,
} from "../plan/kinds.ts";
import { isKept } from "../plan/plan.ts";
import { type AdminRequest, AdminRequests } from "./admin-requests.ts";
import type { Deployment } from "./deployment.ts";
import type { RunContext } from "./fleet.ts";
import type { SimulatedMember } from "./simulated-member.ts";
import type { ListedMember, SimulatedStatus } from "./simulated-node.ts";

/** Longer than any call may take on a running node. */
const deadlineMs = 2_500;
/** Maximum number of concurrent requests. */
const maxPending = 3;

/**
 * A simulated operator who changes the membership, transfers leadership and takes snapshots while
 * faults are injected. It decides from `node.status()` alone, as a real operator would, also after
 * a call with an unknown outcome. Every reported success is checked against the oracle. The
 * steps that restart a node go to the {@link Deployment}.
 */
export class Operator {
  /** Requests sent (`KIND`) and completed (`KIND done`). */
  readonly counts: Record<string, number> = {};
  /** Number of scheduled steps so far, including those that sent nothing. */
  steps = 0;
  readonly #run: RunContext;
  readonly #scheduler: Scheduler;

  readonly #atlas: FaultAtlas;
  readonly #deployment: Deployment;
  readonly #source: SeededRandom;
  readonly #delays: SeededRandom;
  #random: SeededRandom;
  readonly #requests: AdminRequests;

  /** For each member, the latest applied index at which a leader listed it. */
  readonly #seenAt = new Map<number, number>();
  readonly #removed = new Set<number>();
  #learnersWanted: number;
  #timer: Timer | null = null;
  #pending = 0;

  constructor(run: RunContext, atlas: FaultAtlas, deployment: Deployment) {
    const { world, plan, oracle } = run;
    this.#run = run;
    this.#scheduler = world.scheduler();

    this.#atlas = atlas;
    this.#deployment = deployment;
    this.#source = world.random.fork("churn");
    this.#delays = this.#source.fork("delays");
    this.#random = this.#source;
    this.#requests = new AdminRequests(oracle);

    this.#learnersWanted = plan.learners;
  }

  start(): void {
    if (this.#learnersWanted > 0 || this.#run.plan.changes.length > 0 || this.#run.plan.repairs)
      this.#schedule();
  }

  /** Sends no further requests. Requests in flight finish. */
  stop(): void {
    this.#timer?.cancel();
  }

  get isDone(): boolean {
    return this.#pending === 0;
  }

  #schedule(): void {
    this.#timer = this.#scheduler.setTimer(
      1 + this.#delays.exponential(this.#run.plan.meanMsBetweenChanges),
      () => {
        this.#step();
        this.#schedule();
      },
    );
  }

  #step(): void {
    const number = ++this.steps;
    if (!isKept(this.#run.plan.keep.changes, number)) return;
    // Each step has its own random stream, so shrinking can omit one without changing the others.
    this.#random = this.#source.fork(`act ${number}`);
    const leader = this.#run.fleet.leader();
    if (leader === null || this.#pending >= maxPending) return;
    this.#recordMembers(leader.status);
    if (this.#repair(leader)) return;
    const isLearnerDue = this.#learnersWanted > 0;
    if (!isLearnerDue && this.#run.plan.changes.length === 0) return;
    const kind = isLearnerDue ? "learner" : this.#random.pick(this.#run.plan.changes);
    this.#deployment.trackRepairs();
    if (isRestart(kind)) return this.#restart(kind);
    if (isMembershipChange(kind) && this.#deployment.isRepairing) return;
    // Occasionally send the request to a node that may not be the leader.
    const target =
      canRunOnAnyNode(kind) || this.#random.chance(1, 12)
        ? this.#random.pick(this.#run.fleet.members)
        : leader.member;
    const request = this.#draw(kind, leader.status);
    if (request === null || target.node === null) return;
    // A node that lists only itself rejects the learner, which then remains due.
    if (isLearnerDue && !target.listsOnlyItself) this.#learnersWanted--;
    this.#send(kind, request, target);
  }

  #restart(kind: RestartKind): void {
    if (!this.#deployment.restartAny(kind, this.#random, this.#pending === 0)) return;
    this.#count(kind);
    this.#count(`${kind} done`);
  }

  /** Replaces a member that has lost its log with a new machine. */
  #repair({ member, status }: { member: SimulatedMember; status: SimulatedStatus }): boolean {
    const lost = this.#run.plan.repairs
      ? status.members.find(({ id }) => this.#atlas.lost.has(id))
      : undefined;
    if (lost === undefined || lost.id === member.id || this.#pending > 0) return false;
    const joining = this.#pickJoiningNode(status.members, false, this.#atlas.lost.size);
    if (joining !== null) this.#send("repair", this.#requests.replace(lost.id, joining), member);
    return joining !== null;
  }

  #draw(kind: RequestKind, { members }: SimulatedStatus): AdminRequest | null {
    const voters = members.filter(({ membership }) => membership === "voter");
    // Occasionally try an invalid change on the only voter.
    const isLone = voters.length < 2 && !this.#random.chance(1, 10);
    const voter = isLone ? null : this.#random.pick(voters);
    switch (kind) {
      case "campaign":
        return this.#requests.campaign();
      case "snapshot":
        return this.#requests.snapshot();
      case "transfer":
        return voter && this.#requests.transfer(voter.id);
      case "demote":
        return voter && this.#requests.demote(voter.id);
      case "remove":
        return this.#drawRemoval(
          isLone ? members.filter(({ membership }) => membership === "learner") : members,
        );
      default:
        break;
    }
    const joining = this.#pickJoiningNode(members, kind !== "learner");
    if (joining === null) return null;
    if (kind === "learner") return this.#requests.addLearner(joining);
    if (kind === "voter") return this.#requests.addVoter(joining);
    const replaced = voters.length === 0 ? null : this.#random.pick(voters);
    return replaced && this.#requests.replace(replaced.id, joining);
  }

  #drawRemoval(members: readonly ListedMember[]): AdminRequest | null {
    return members.length === 0 ? null : this.#requests.remove(this.#random.pick(members).id);
  }

  /** Picks a machine to add: an unused one, a new one or, if `orLearner`, an existing learner. */
  #pickJoiningNode(
    members: readonly ListedMember[],
    orLearner: boolean,
    extra: number = 0,
  ): SimulatedMember | null {
    const isMember = (id: number): boolean => members.some((member) => member.id === id);
    const isLearner = (id: number): boolean =>
      members.some((member) => member.id === id && member.membership === "learner");
    const usable = this.#run.fleet.members.filter(({ id }) =>
      isMember(id) ? orLearner && isLearner(id) : !this.#seenAt.has(id) && !this.#removed.has(id),
    );
    const hasSpare =
      this.#run.fleet.members.length < this.#run.plan.nodes + this.#run.plan.spares + extra;
    if (hasSpare && (usable.length === 0 || this.#random.chance(1, 2))) {
      const known = members.flatMap(({ id, address }) =>
        address === null ? [] : [{ id, address }],
      );
      return this.#deployment.addMachine(known, this.#random);
    }
    return usable.length === 0 ? null : this.#random.pick(usable);
  }

  #send(kind: RequestKind | "repair", request: AdminRequest, member: SimulatedMember): void {
    const { node } = member;
    if (node === null) return;
    const sentAt = this.#run.world.now();
    this.#count(kind);
    this.#pending++;
    let over = false;
    const finish = (): boolean => {
      if (over) return false;
      over = true;
      this.#pending--;
      deadline.cancel();
      return true;
    };
    const deadline = this.#scheduler.setTimer(deadlineMs, () => {
      if (finish() && member.undisturbedSince(sentAt))
        this.#run.violate(
          "deadline",
          `${kind} request on ${member.host} missed its deadline although the node kept running`,
        );
    });
    request.send(node).then(
      (result) => {
        this.#run.world.note(member.host, "operator:ok", kind);
        this.#count(`${kind} done`);
        if (!request.tookEffect(result))
          this.#run.violate(
            "operator",
            `${kind} request on ${member.host} succeeded but did not take effect (returned ${String(result)})`,
          );
        // While another change is in flight, the leader's member list may be applied but not final.
        if (finish() && this.#pending === 0 && (kind === "repair" || isMembershipChange(kind)))
          this.#retireRemoved(node.status());
      },
      (error: unknown) => {
        this.#run.world.note(member.host, "operator:fail", kind);
        if (!isCoreError(error))
          this.#run.violate(
            "operator",
            `${kind} request on ${member.host} failed with an error that is not a CoreError: ${String(error)}`,
          );
        const mustRestart = isCoreError(error) && error.details.rejection === "singleNode";
        const { addedId } = request;
        // Responses to clients may be pending in this turn, and are checked against this node.
        if (finish() && mustRestart && addedId !== undefined)
          this.#scheduler.nextTurn(() => this.#deployment.prepareGrowth(member, addedId));
      },
    );
  }

  /** Records the members that a leader lists. */
  #recordMembers({ members, appliedIndex }: SimulatedStatus): void {
    for (const { id } of members)
      this.#seenAt.set(id, Math.max(appliedIndex, this.#seenAt.get(id) ?? 0));
  }

  /**
   * Retires every member that a leader listed earlier and no longer lists. Call only after a change
   * has succeeded: only then is it safe to shut down a removed node.
   */
  #retireRemoved(status: SimulatedStatus): void {
    const { role, appliedIndex } = status;
    if (role !== "leader") return;
    this.#recordMembers(status);
    for (const [id, seenAt] of this.#seenAt) {
      if (seenAt >= appliedIndex || this.#removed.has(id)) continue;
      this.#removed.add(id);
      this.#retire(this.#run.fleet.find(id));
    }
  }

  #retire(member: SimulatedMember | undefined): void {
    const how = this.#random.pick(["kill", "leave", "not"] as const);
    if (member === undefined || how === "not") return;
    this.#scheduler.setTimer(this.#random.pick([0, this.#random.exponential(300)]), () => {
      this.#count("retired");
      if (member.outOfService === "held") return;
      member.outOfService ??= "retired";
      if (how === "kill") member.kill();
      else if (member.process.state === "running") member.leave();
    });
  }

  #count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }
}

const canRunOnAnyNode = (kind: RequestKind): boolean => kind === "campaign" || kind === "snapshot";
