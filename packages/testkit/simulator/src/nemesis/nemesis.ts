import type { NodeEvent } from "@octopii/core";
import type { Scheduler, Timer } from "@octopii/interfaces";
import type { NetworkFault, SeededRandom } from "@octopii/testing";
import type { RunContext } from "../cluster/fleet.ts";
import type { SimulatedMember } from "../cluster/simulated-member.ts";
import type { FaultKind } from "../plan/kinds.ts";
import { getHealthyDiskConfig, isKept } from "../plan/plan.ts";
import { BadDiskChecks } from "./bad-disk-checks.ts";
import { dataLossFaults, diskFaults, storeFaults } from "./disk-faults.ts";
import type { FaultAction, FaultContext, Trigger, TriggerHandler } from "./fault.ts";
import { FaultAtlas } from "./fault-atlas.ts";
import { networkFaults } from "./network-faults.ts";
import { operatorFaults } from "./operator-faults.ts";
import { clockFaults, processFaults } from "./process-faults.ts";
import { repairableFaults } from "./repairable-faults.ts";
import { serverFaults } from "./server-faults.ts";
import { targetedFaults } from "./targeted-faults.ts";

/** The implementation of each kind of fault. */
const catalogue: Readonly<Record<FaultKind, FaultAction>> = {
  ...processFaults,
  ...networkFaults,
  ...clockFaults,
  ...diskFaults,
  ...storeFaults,
  ...serverFaults,
  ...dataLossFaults,
  ...repairableFaults,
  ...operatorFaults,
  ...targetedFaults,
};

/** Maximum number of faults that wait for the same trigger. */
const maxArmed = 2;
/** The virtual time after which no further fault delays the first commit. */
const bootstrapFaultsMs = 2_000;

/**
 * Injects faults at random times and undoes them later. Most last 5 ms to 1.5 s.
 *
 * A fault is withheld where a correct cluster could fail the checks, so a passing run says nothing
 * about these situations:
 * - Any: Once the fault phase has ended. Also after two virtual seconds without a first commit,
 *   until that commit, except for a run's first fault.
 * - Data loss and `wipe`: Before the first commit, and until every initial member is admitted.
 *   Beyond a minority of the voters, so three voters never lose a second disk while a vote moves to
 *   a new one.
 * - Data loss: In `simulateDeploy`. In a run with membership changes, other than adding the plan's
 *   `learners` or replacing a lost member. On a member that was added later. A repaired member
 *   counts toward the minority for the rest of the run.
 * - Repairable data loss: Without a leader, and on a member that is starting or recovering. Only
 *   `lostLog` and `wipedDisk` damage the leader's disk.
 * - A vote after [undetected data loss](../../docs/parts/raft.md#what-remains-undetectable):
 *   Always. After permanent data loss, a member restarts without contact to its peers. After
 *   `rollback`, `lostTail`, `corruptFile` or `lostSegment`, it reaches only the leader until it
 *   reports the loss.
 * - `wipe`: During a membership change. Nor does a change start until the wiped member is repaired.
 * - `wipe` and edited options: If every node of one `members` list would be empty, so that a second
 *   cluster can form.
 * - `rotOnRead`, `rotAtRest`, `misdirectedWrite`, `rowRot`, `duplicateNode`: While the node starts.
 * - `swappedDisks`: Until both disks have an identity.
 * - `wrongClock`: Beyond a fixed minority, before the leader has applied ten entries, and in a run
 *   that may change or replace members.
 * - `wallStep` and `wrongClock`: With a store's `timeJumpMs`.
 * - `suspend`, and `skew` beyond what `maxClockDrift` allows: With `leaseReads`.
 * - `resetStream`: With the code of an oversized frame.
 */
export class Nemesis {
  /** Faults that took effect, by kind. */
  readonly counts: Record<string, number> = {};
  /** Faults that waited for a trigger, by kind, whether or not it fired. */
  readonly armed: Record<string, number> = {};
  /** Number of injections so far, including those that were omitted or had no effect. */
  injections = 0;
  /** Called for each injection with its duration, which is 0 if it had no effect. */
  onInject: ((kind: FaultKind, host: string, durationMs: number) => void) | null = null;
  readonly atlas: FaultAtlas;
  readonly badDiskChecks: BadDiskChecks;

  readonly #scheduler: Scheduler;

  readonly #random: SeededRandom;
  readonly #delays: SeededRandom;

  readonly #context: FaultContext;
  readonly #networkFaults = new Set<NetworkFault>();
  readonly #undoing = new Set<() => void>();
  readonly #waiting: Record<Trigger, TriggerHandler[]> = {
    commit: [],
    election: [],
    restore: [],
    installed: [],
    joint: [],
  };
  /** The first fault is injected no later than this operation. */
  readonly #firstFaultDeadline: number;
  #timer: Timer | null = null;
  #isStopped = false;

  constructor(run: RunContext) {
    const { world, fleet, plan } = run;

    this.#scheduler = world.scheduler();

    this.#random = world.random.fork("nemesis");
    this.#delays = this.#random.fork("delays");
    this.#firstFaultDeadline = (plan.operations * this.#random.fork("first").between(20, 50)) / 100;

    this.atlas = new FaultAtlas(plan.nodes, fleet);
    this.badDiskChecks = new BadDiskChecks(() => this.#context);
    this.#context = this.#makeContext(run);
  }

  start(): void {
    if (this.#context.plan.faults.length > 0) this.#schedule();
  }

  /**
   * Called before operation `number` starts. Injects the first fault within the first half of the
   * workload, however short that is.
   */
  beforeOperation(number: number): void {
    if (
      this.injections === 0 &&
      number >= this.#firstFaultDeadline &&
      !this.#isStopped &&
      this.#context.plan.faults.length > 0
    )
      this.#inject();
  }

  /** Stops injecting, undoes active faults, and heals disks and links. Dead nodes stay dead. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    for (const waiting of Object.values(this.#waiting)) waiting.length = 0;
    for (const fault of this.#networkFaults) fault.heal();
    this.#context.world.network.heal();
    this.#context.world.network.configure({
      lossPerMillion: 0,
      duplicatePerMillion: 0,
      maxPacketBytes: Number.MAX_SAFE_INTEGER,
    });
    while (this.#undoing.size > 0) for (const undo of this.#undoing) undo();
    for (const { process } of this.#context.fleet.members) {
      process.disk.faults.clear();
      process.disk.silentFaults.clear();
      process.disk.configure(getHealthyDiskConfig(this.#context.plan));
    }
  }

  /** Schedules the restart of a node that stopped because of a disk fault. */
  scheduleRestart(member: SimulatedMember): void {
    member.hasFailed = true;
    this.#context.undo(this.#random.pick([1, 100]) + this.#random.exponential(50), () => {
      if (!member.hasFailed || member.outOfService === "held") return;
      member.kill();
      member.start();
    });
  }

  /** Fires the faults that wait for this event. */
  observe(id: number, event: NodeEvent): void {
    if (event.type === "commit") this.#fire("commit", id, event);
    else if (event.type === "role" && event.role === "leader") this.#fire("election", id, event);
    else if (event.type === "snapshot" && event.phase === "restored")
      this.#fire("restore", id, event);
    else if (event.type === "restored") this.#fire("installed", id, event);
    else if (event.type === "configuration" && event.configuration.votersOutgoing.length > 0)
      this.#fire("joint", id, event);
  }

  #fire(trigger: Trigger, id: number, event: NodeEvent): void {
    const member = this.#context.fleet.find(id);
    const injection = member === undefined ? undefined : this.#waiting[trigger].shift();
    if (member !== undefined) injection?.(member, event);
  }

  #schedule(): void {
    const delayMs = 1 + this.#delays.exponential(this.#context.plan.meanMsBetweenFaults);
    this.#timer = this.#scheduler.setTimer(delayMs, () => {
      if (!this.#isBootstrapOverdue()) this.#inject();
      this.#schedule();
    });
  }

  /**
   * The first election needs every node, so frequent faults can prevent it for the whole fault
   * phase. No fault would then hit a node that has data. Injections therefore pause until a commit.
   */
  #isBootstrapOverdue(): boolean {
    const { world, oracle } = this.#context;
    return oracle.committedIndex === 0 && world.now() > bootstrapFaultsMs;
  }

  #inject(): void {
    const number = ++this.injections;
    if (!isKept(this.#context.plan.keep.faults, number)) return;
    const random = this.#random.fork(`strike ${number}`);
    const { faults } = this.#context.plan;
    // The first fault may be the only one, so try each kind until one takes effect.
    const kinds = number === 1 ? random.shuffle([...faults]) : [random.pick(faults)];
    for (const kind of kinds) if (this.#tryFault(kind, number, random)) return;
  }

  /** @returns whether the fault took effect immediately. */
  #tryFault(kind: FaultKind, number: number, random: SeededRandom): boolean {
    const member = this.#victim(random);
    const durationMs = random.pick([5, 50, 300, 1_500]) + random.exponential(50);
    let hasHit = false;
    const onHit = (victim = member): void => {
      if (!hasHit) this.#count(this.counts, "fault", kind, victim, number);
      hasHit = true;
    };
    const outcome = catalogue[kind](this.#context, { random, member, durationMs, onHit });
    this.onInject?.(kind, member.host, outcome === false ? 0 : durationMs);
    if (outcome === "armed") this.#count(this.armed, "armed", kind, member, number);
    else if (outcome) onHit();
    return hasHit;
  }

  #count(
    counts: Record<string, number>,
    what: string,
    kind: FaultKind,
    member: SimulatedMember,
    number: number,
  ): void {
    counts[kind] = (counts[kind] ?? 0) + 1;
    this.#context.world.note(member.host, `${what}:${kind}`, number);
  }

  /** Picks a member, favouring the leader, because most bugs involve a change of leader. */
  #victim(random: SeededRandom): SimulatedMember {
    const leader = random.chance(1, 3) ? this.#context.fleet.leader() : null;
    return leader?.member ?? random.pick(this.#context.fleet.members);
  }

  #makeContext(run: RunContext): FaultContext {
    return {
      ...run,
      atlas: this.atlas,
      badDiskChecks: this.badDiskChecks,
      impose: (fault, durationMs) => {
        this.#networkFaults.add(fault);
        this.#scheduler.setTimer(durationMs, () => {
          fault.heal();
          this.#networkFaults.delete(fault);
        });
      },
      undo: (durationMs, work) => {
        const once = (): void => {
          timer.cancel();
          if (this.#undoing.delete(once)) work();
        };
        const timer = this.#scheduler.setTimer(durationMs, once);
        this.#undoing.add(once);
      },
      later: (afterMs, work) =>
        this.#scheduler.setTimer(afterMs, () => {
          if (!this.#isStopped) work();
        }),
      atNext: (trigger, injection) => {
        const isFree = this.#waiting[trigger].length < maxArmed;
        if (isFree) this.#waiting[trigger].push(injection);
        return isFree;
      },
      revive: (member, afterMs) => this.#scheduler.setTimer(afterMs, () => member.start()),
    };
  }
}
