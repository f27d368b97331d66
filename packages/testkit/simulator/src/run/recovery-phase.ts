import { listMembers } from "@octopii/raft";
import type { World } from "@octopii/testing";
import type { RunContext } from "../cluster/fleet.ts";
import { type ProbeDependencies, ServiceProbe } from "../cluster/service-probe.ts";
import type { Shipments } from "../cluster/shipments.ts";
import type { SimulatedMember } from "../cluster/simulated-member.ts";
import { isExpectedError } from "../nemesis/expected-errors.ts";
import type { Nemesis } from "../nemesis/nemesis.ts";
import { describeDifference } from "../oracles/describe-difference.ts";
import { getStack, OracleViolation } from "../oracles/violation.ts";
import type { WriteLedger } from "../oracles/write-ledger.ts";
import type { SideTask } from "../service/service.ts";
import { checkBitRot } from "./check-bit-rot.ts";
import { ensureRunning, finalMembers, hasConverged } from "./convergence.ts";
import { drawCore, type LivenessCore } from "./liveness-core.ts";
import { readStoredLog, type StoredLog } from "./stored-logs.ts";

/** Virtual time allowed for a healed cluster to converge, and again for it to serve clients. */
const convergenceLimitMs = 60_000;
/** The same limit in election timeouts. The longer of the two applies. */
const convergenceLimitTimeouts = 30;
/** Longer than any client waits for one operation. */
const operationLimitMs = 6_000;
/** Virtual time within which every node must be closed. */
const closeLimitMs = 20_000;
/** A leader notices a jump of the clocks within 10 seconds, on a clock that may be slow. */
const timeJumpWaitMs = 15_000;
/** Convergence is expensive to check, so it is checked only at this interval. */
const eventsBetweenChecks = 32;
/**
 * An idle node has a few pending timers, transfers and messages per peer. More indicates a leak.
 */
const maxPending = 200;
/** Packets lost before healing stay pending for up to two seconds, until they are retransmitted. */
const drainMs = 2_500;
/**
 * Open files allowed besides the segments: snapshots, the lock and temporary files. More indicates
 * a leak.
 */
const maxOpenFiles = 32;

/** The dependencies of the {@link RecoveryPhase}. */
export interface RecoveryDependencies extends RunContext, ProbeDependencies {
  readonly nemesis: Nemesis;
  readonly shipments: Shipments;
  readonly ledger: WriteLedger;
  /**
   * Waits for `goal`, which `what` names in the failure message.
   * @throws {OracleViolation} `liveness` on timeout, or the first violation that occurs meanwhile.
   */
  until(what: string | (() => string), goal: () => boolean, withinMs: number): Promise<void>;
}

/**
 * The checks that follow the fault phase (Jepsen's "final" phase):
 *
 * 1. A core of nodes must make progress without the others.
 * 2. All nodes that still have their logs are healed. They must converge, serve clients and hold
 *    every acknowledged write.
 * 3. Every node must close, and its log files must match what it reported.
 */
export class RecoveryPhase {
  readonly #deps: RecoveryDependencies;
  readonly #probe: ServiceProbe;
  readonly #limitMs: number;
  /** Members that closed cleanly, so their logs must be complete. */
  readonly #closed = new Set<SimulatedMember>();

  constructor(deps: RecoveryDependencies) {
    this.#deps = deps;
    this.#probe = new ServiceProbe(deps);
    const { tickMs = 0, electionTicks = 0 } = deps.plan.tuning;
    const timeoutMs = tickMs * (2 * electionTicks + Math.max(...deps.plan.electionDelays));
    this.#limitMs = Math.max(convergenceLimitMs, convergenceLimitTimeouts * timeoutMs);
  }

  async run(): Promise<void> {
    const { nemesis, fleet, oracle, plan } = this.#deps;
    const core = oracle.isSettled ? this.#drawCore("core") : null;
    const isOpen = !oracle.isSettled || !fleet.isBootstrapped;
    // No event runs between here and isolating the core, so the other nodes never get to recover.
    nemesis.stop();
    for (const member of fleet.members) this.#stopIfOutdated(member);
    const isProven = core === null ? !isOpen : await this.#checkCore(core);
    for (const member of fleet.members) this.#heal(member);
    if (plan.coreFirst && !isProven) await this.#checkCoreAfterChange();
    await this.#runBadDiskChecks();
    await this.#checkWholeCluster();
    await this.#shipments();
    for (const task of this.#deps.service.sideTasks ?? []) await this.#finishSideTask(task);
    await this.#close();
    await this.#checkStoredLogs();
  }

  #stopIfOutdated(member: SimulatedMember): void {
    const { stateMachine, node, outOfService } = member;
    const isOutdated =
      stateMachine !== undefined && this.#deps.service.endDeploy?.(stateMachine) === true;
    if (isOutdated && node !== null && outOfService !== "held") member.kill();
  }

  #heal(member: SimulatedMember): void {
    if (member.process.state === "paused") member.process.resume();
    if (member.hasFailed && member.outOfService === null) member.kill();
    if (member.process.state === "dead") member.start();
  }

  #drawCore(streamName: string): LivenessCore | null {
    const { world, fleet, plan, oracle } = this.#deps;
    return plan.coreFirst ? drawCore(world, fleet, oracle, world.random.fork(streamName)) : null;
  }

  /**
   * @returns false if the membership changed meanwhile, because the core may no longer be a quorum.
   */
  async #checkCore(core: LivenessCore): Promise<boolean> {
    const { fleet, oracle, mark } = this.#deps;
    const { configuration } = oracle;
    const isObsolete = (): boolean => oracle.configuration !== configuration;
    const release = core.isolate();
    for (const member of core.members) this.#heal(member);
    const [served, leaders] =
      core.bridge === null ? [core.members, core.members] : [[core.bridge], fleet.members];
    const members = (): readonly SimulatedMember[] => {
      for (const member of core.members) ensureRunning(member);
      return served;
    };
    await this.#converge("convergence of a core", members, leaders, isObsolete);
    if (!isObsolete()) await this.#serve("service by a core", served, isObsolete);
    this.#probe.stop();
    release();
    if (isObsolete()) return false;
    mark("core converged");
    if (core.bridge !== null) mark("core served over a bridge");
    else if (core.isMinimal) mark("minimal core converged");
    return true;
  }

  /**
   * A change in progress may need both old and new voters. Finishes it with all nodes healed, then
   * tests a core. The same holds for the first election, which needs every initial member.
   */
  async #checkCoreAfterChange(): Promise<void> {
    const { fleet, oracle } = this.#deps;
    await this.#converge("convergence", () => finalMembers(fleet, oracle), fleet.members);
    const core = this.#drawCore("core after a change");
    if (core !== null) await this.#checkCore(core);
    for (const member of fleet.members) this.#heal(member);
  }

  /** Repeats the undecided bad-disk checks, now that no fault can interrupt them. */
  async #runBadDiskChecks(): Promise<void> {
    const { nemesis, until } = this.#deps;
    for (const check of [...nemesis.badDiskChecks.open]) {
      const { isOver, end } = nemesis.badDiskChecks.run(check);
      await until(`a verdict for node ${check.member.id} on ${check.what}`, isOver, this.#limitMs);
      end();
    }
  }

  async #checkWholeCluster(): Promise<void> {
    const { fleet, oracle, ledger, clients, plan, until } = this.#deps;
    const members = (): readonly SimulatedMember[] => finalMembers(fleet, oracle);
    // Any machine may be the leader, including one that has lost data without noticing.
    await this.#converge("convergence", members, fleet.members);
    clients.finish(members());
    await until(
      "the rest of the workload",
      () => clients.isDone,
      this.#limitMs + plan.operations * operationLimitMs,
    );
    await this.#serve("service", members());
    await this.#jumpTime();
    await this.#finishBackgroundWork(members);
    await this.#converge("convergence", members, fleet.members);
    this.#checkEqualStates(members());
    for (const { stateMachine } of members())
      if (stateMachine !== undefined) this.#deps.service.checkFinalState?.(stateMachine);
    await this.#checkQueues();
    const { lost } = this.#deps.nemesis.atlas;
    ledger.check(listMembers(oracle.configuration.configuration).filter((id) => !lost.has(id)));
  }

  async #jumpTime(): Promise<void> {
    const { world, fleet, service, until } = this.#deps;
    if (service.timeJumpMs === undefined) return;
    fleet.jumpTime(service.timeJumpMs);
    const endsAt = world.now() + timeJumpWaitMs;
    await until("timers after a time jump", () => world.now() >= endsAt, 2 * timeJumpWaitMs);
  }

  async #finishBackgroundWork(members: () => readonly SimulatedMember[]): Promise<void> {
    const { world, service, until } = this.#deps;
    const { findUnfinished } = service;
    if (findUnfinished === undefined) return;
    const describe = (): string =>
      members()
        .flatMap(({ host, stateMachine }) => {
          const work = stateMachine && findUnfinished(stateMachine);
          return work ? [`${work} on ${host}`] : [];
        })
        .join(", ");
    const isFinished = (): boolean => world.events % eventsBetweenChecks === 0 && describe() === "";
    await until(describe, isFinished, this.#limitMs);
  }

  async #shipments(): Promise<void> {
    const { shipments, mark, until } = this.#deps;
    await until("all file transfers to end", () => shipments.isDone, this.#limitMs);
    shipments.check();
    if (shipments.delivered > 0) mark("files shipped");
  }

  async #finishSideTask(task: SideTask): Promise<void> {
    const { violate, until } = this.#deps;
    let isDone = false;
    task.finish().then(
      () => (isDone = true),
      (error: unknown) => violate("side task", getStack(error)),
    );
    await until(`the side task ${task.constructor.name}`, () => isDone, this.#limitMs);
  }

  #converge(
    what: string,
    members: () => readonly SimulatedMember[],
    leaders: readonly SimulatedMember[],
    isObsolete?: () => boolean,
  ): Promise<void> {
    const { world, oracle, until } = this.#deps;
    let nextCheck = 0;
    const isReached = (): boolean => {
      if (isObsolete?.() === true) return true;
      if (world.events < nextCheck) return false;
      nextCheck = world.events + eventsBetweenChecks;
      const currentMembers = members();
      for (const member of currentMembers)
        checkHandles(member, maxOpenFiles + member.process.disk.fileCount);
      return hasConverged(currentMembers, leaders, oracle);
    };
    return until(what, isReached, this.#limitMs);
  }

  /** Waits for a write and then all final reads to succeed. */
  #serve(
    what: string,
    members: readonly SimulatedMember[],
    isObsolete?: () => boolean,
  ): Promise<void> {
    const probe = this.#probe;
    probe.start(members, what);
    return this.#deps.until(
      () => `${what}: ${probe.pendingSummary}`,
      () => probe.isServed || isObsolete?.() === true,
      this.#limitMs,
    );
  }

  #checkEqualStates(members: readonly SimulatedMember[]): void {
    const { digest } = this.#deps.service;
    if (digest === undefined) return;
    const [first, ...others] = members.map(({ id, stateMachine }) => ({
      id,
      content: stateMachine === undefined ? "" : digest(stateMachine),
    }));
    for (const other of others) {
      if (other.content !== first?.content)
        throw new OracleViolation(
          "equal state",
          `nodes ${String(first?.id)} and ${other.id} applied the same entries but have different states${describeDifference(first?.content ?? "", other.content)}`,
        );
    }
  }

  /** Checks that the work queued during the faults has drained. */
  async #checkQueues(): Promise<void> {
    const { world, until } = this.#deps;
    const findBacklog = (): [string, number] | undefined =>
      [...world.pendingByProcess()].find(([, count]) => count > maxPending);
    const drainedAt = world.now() + drainMs;
    if (findBacklog() !== undefined)
      await until(
        "queues to drain",
        () => world.now() >= drainedAt || findBacklog() === undefined,
        2 * drainMs,
      );
    const [name, count] = findBacklog() ?? [];
    if (name !== undefined)
      throw new OracleViolation("queues", `${name} is idle but has ${count} pending events`);
  }

  /** Checks that every running node closes, even if it is busy, and leaves no file open. */
  async #close(): Promise<void> {
    const { fleet, clients, until, violate } = this.#deps;
    const open = new Set<SimulatedMember>();
    let areClientsOpen = true;
    for (const member of fleet.members) {
      const { id, service } = member;
      if (service === null) continue;
      open.add(member);
      service.close().then(
        () => {
          open.delete(member);
          if (!member.hasFailed) this.#closed.add(member);
        },
        (error: unknown) => {
          if (isExpectedError(member, error)) open.delete(member);
          else violate("close", `node ${id} failed to close: ${String(error)}`);
        },
      );
    }
    void clients.close().then(() => {
      areClientsOpen = false;
    });
    // A node that was already leaving exits once closed, so this close() may never settle.
    const isOver = (): boolean =>
      !areClientsOpen && [...open].every(({ process }) => process.state === "dead");
    await until("all nodes to close", isOver, closeLimitMs);
    for (const member of fleet.members) {
      checkHandles(member, 0);
      // Block restarts that earlier faults have scheduled.
      member.outOfService ??= "held";
      member.kill();
    }
  }

  /** Checks that each log on disk has exactly the entries that its node reported. */
  async #checkStoredLogs(): Promise<void> {
    const { world, fleet, oracle, nemesis, mark } = this.#deps;
    const sound: { member: SimulatedMember; stored: StoredLog }[] = [];
    for (const member of fleet.members) {
      if (!oracle.knows(member.id)) continue;
      const stored = await this.#read(world, member);
      const hasLostData = nemesis.atlas.has(member);
      if (hasLostData) mark("corrupt log read");
      if (stored === null && !hasLostData)
        throw new OracleViolation("stored log", `the log of node ${member.id} is corrupt`);
      if (stored === null) continue;
      // A killed node may not have written its last appends.
      const isComplete = this.#closed.has(member) && !hasLostData;
      oracle.checkStored(member.id, stored, isComplete);
      if (isComplete) sound.push({ member, stored });
    }
    if (sound.length === 0) return;
    const random = world.random.fork("rot");
    const { member, stored } = random.pick(sound);
    await world.runUntilSettled(checkBitRot(world, member, stored, random), {
      withinMs: closeLimitMs,
    });
  }

  async #read(world: World, member: SimulatedMember): ReturnType<typeof readStoredLog> {
    try {
      return await world.runUntilSettled(readStoredLog(world, member), { withinMs: closeLimitMs });
    } catch (error) {
      throw new OracleViolation(
        "stored log",
        `the log of node ${member.id} cannot be read: ${String(error)}`,
      );
    }
  }
}

function checkHandles({ id, process }: SimulatedMember, most: number): void {
  const { openFiles } = process.disk;
  if (openFiles > most)
    throw new OracleViolation(
      "file handles",
      `node ${id} has ${openFiles} open files, expected at most ${most}`,
    );
}
