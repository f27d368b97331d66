import type { StateMachine } from "@octopii/core";
import { membersOf } from "@octopii/raft";
import type { World } from "@octopii/testing";
import type { Clients } from "../cluster/clients.js";
import type { Fleet } from "../cluster/fleet.js";
import type { ServiceProbe } from "../cluster/service-probe.js";
import type { Shipments } from "../cluster/shipments.js";
import type { SimulatedMember } from "../cluster/simulated-member.js";
import type { Nemesis } from "../nemesis/nemesis.js";
import { isExcused } from "../nemesis/trouble.js";
import type { RaftOracle } from "../oracles/raft-oracle.js";
import { OracleViolation } from "../oracles/violation.js";
import type { WriteLedger } from "../oracles/write-ledger.js";
import type { ClusterPlan } from "../plan/plan.js";
import { bringBack, finalMembers, hasConverged } from "./convergence.js";
import { type Core, drawCore } from "./core.js";
import type { Marks } from "./marks.js";
import { probeRot } from "./rot-probe.js";
import { readStoredLog, type StoredLog } from "./stored-logs.js";

/** Virtual time within which a healed cluster must have a leader and equal replicas, and again to serve clients: many elections long. */
const convergenceLimitMs = 60_000;
/** Or so many election timeouts, where they are long. */
const convergenceLimitTimeouts = 30;
/** Longer than any client waits for one operation. */
const operationLimitMs = 6_000;
/** Virtual time within which every node must be closed. */
const closeLimitMs = 20_000;
/** A goal that is costly to judge is judged after so many events. */
const eventsBetweenLooks = 32;
/** Timers, transfers and messages that a node may wait for when nothing is asked of it: a few per peer. More is a leak. */
const maxPending = 200;
/** Packets that were lost before the healing wait up to two seconds to be sent again, and count until then. */
const drainMs = 2_500;
/** Files that a node may have open besides its segments: snapshots being read and written, the lock, what is being made. More is a leak. */
const maxOpenFiles = 32;

/** What a run consists of, when its faults have ended. */
export interface AftermathParts {
  readonly world: World;
  readonly plan: ClusterPlan;
  readonly fleet: Fleet;
  readonly oracle: RaftOracle;
  readonly nemesis: Nemesis;
  readonly clients: Pick<Clients<unknown, unknown>, "close" | "finish" | "isDone">;
  readonly probe: Pick<ServiceProbe<unknown, unknown>, "start" | "stop" | "isServed" | "complaint">;
  readonly shipments: Shipments;
  readonly ledger: WriteLedger;
  readonly marks: Marks;
  readonly digest: ((machine: StateMachine) => string) | null;
  /** Waits for a goal; `what` names it if it does not come about. @throws {OracleViolation} `liveness`, or the first violation. */
  until(what: string | (() => string), goal: () => boolean, withinMs: number): Promise<void>;
}

/**
 * What must hold when the faults are over: first a core gets along without the rest, then everybody is healed but those whose logs are lost,
 * all agree on everything that was promised, and every node can be closed and leaves the log that it said it had.
 */
export class Aftermath {
  readonly #parts: AftermathParts;
  readonly #limitMs: number;
  /** Whose node has written all that it said it would: it was closed in good order. */
  readonly #closed = new Set<SimulatedMember>();

  constructor(parts: AftermathParts) {
    this.#parts = parts;
    const { tickMs = 0, electionTicks = 0 } = parts.plan.tuning;
    const timeoutMs = tickMs * (2 * electionTicks + Math.max(...parts.plan.electionDelays));
    this.#limitMs = Math.max(convergenceLimitMs, convergenceLimitTimeouts * timeoutMs);
  }

  async run(): Promise<void> {
    const { nemesis, fleet, oracle, plan } = this.#parts;
    const core = oracle.isSettled ? this.#drawCore("core") : null;
    const isOpen = !oracle.isSettled;
    // No event comes between this and the seclusion of the core: whoever is not of it is never well.
    nemesis.stop();
    const isProven = core === null ? !isOpen : await this.#coreAlone(core);
    for (const member of fleet.members) this.#heal(member);
    if (plan.coreFirst && !isProven) await this.#coreAfterChange();
    await this.#trials();
    await this.#everybody();
    await this.#shipments();
    await this.#close();
    await this.#checkStoredLogs();
  }

  #heal(member: SimulatedMember): void {
    if (member.process.state === "paused") member.process.resume();
    if (member.hasFailed && member.outOfService === null) member.kill();
    if (member.process.state === "dead") member.start();
  }

  #drawCore(occasion: string): Core | null {
    const { world, fleet, plan, oracle } = this.#parts;
    return plan.coreFirst ? drawCore(world, fleet, oracle, world.random.fork(occasion)) : null;
  }

  /** @returns false if a change of the membership came to light meanwhile: the core may be no quorum any more, and owes nothing. */
  async #coreAlone(core: Core): Promise<boolean> {
    const { fleet, oracle, marks, probe } = this.#parts;
    const { configuration } = oracle;
    const isVoid = (): boolean => oracle.configuration !== configuration;
    const release = core.seclude();
    for (const member of core.members) this.#heal(member);
    const [served, leaders] =
      core.bridge === null ? [core.members, core.members] : [[core.bridge], fleet.members];
    const members = (): readonly SimulatedMember[] => {
      for (const member of core.members) bringBack(member);
      return served;
    };
    await this.#converge("convergence of a core", members, leaders, isVoid);
    if (!isVoid()) await this.#serve("service by a core", served, isVoid);
    probe.stop();
    release();
    if (isVoid()) return false;
    marks.sometimes("a core converged");
    if (core.bridge !== null) marks.sometimes("a core served over a bridge");
    else if (core.isMinimal) marks.sometimes("a minimal core converged");
    return true;
  }

  /** A change that is under way may need the old voters and the new: all see it through, and then a core must do. */
  async #coreAfterChange(): Promise<void> {
    const { fleet, oracle } = this.#parts;
    await this.#converge("convergence", () => finalMembers(fleet, oracle), fleet.members);
    const core = this.#drawCore("core after a change");
    if (core !== null) await this.#coreAlone(core);
    for (const member of fleet.members) this.#heal(member);
  }

  /** Now nothing keeps a node on a lost disk from finding that out. */
  async #trials(): Promise<void> {
    const { nemesis, until } = this.#parts;
    for (const trial of [...nemesis.trials.open]) {
      const { isOver, end } = nemesis.trials.hear(trial);
      await until(
        `the start or the refusal of node ${trial.member.id} on ${trial.what}`,
        isOver,
        this.#limitMs,
      );
      end();
    }
  }

  async #everybody(): Promise<void> {
    const { fleet, oracle, ledger, clients, plan, until } = this.#parts;
    const members = (): readonly SimulatedMember[] => finalMembers(fleet, oracle);
    // Who has lost a part of its log unawares may lead as well as anybody.
    await this.#converge("convergence", members, fleet.members);
    clients.finish(members());
    await until(
      "the rest of the workload",
      () => clients.isDone,
      this.#limitMs + plan.operations * operationLimitMs,
    );
    await this.#serve("service", members());
    await this.#converge("convergence", members, fleet.members);
    this.#checkEqualStates(members());
    await this.#checkQueues();
    const { damaged } = this.#parts.nemesis.atlas;
    ledger.check(membersOf(oracle.configuration.configuration).filter((id) => !damaged.has(id)));
  }

  async #shipments(): Promise<void> {
    const { shipments, marks, until } = this.#parts;
    await until("the end of every shipment", () => shipments.isDone, this.#limitMs);
    shipments.check();
    if (shipments.delivered > 0) marks.sometimes("files shipped");
  }

  #converge(
    what: string,
    members: () => readonly SimulatedMember[],
    leaders: readonly SimulatedMember[],
    isVoid?: () => boolean,
  ): Promise<void> {
    const { world, oracle, until } = this.#parts;
    let nextLook = 0;
    const isReached = (): boolean => {
      if (isVoid?.() === true) return true;
      if (world.events < nextLook) return false;
      nextLook = world.events + eventsBetweenLooks;
      const those = members();
      for (const member of those)
        checkHandles(member, maxOpenFiles + member.process.disk.fileCount);
      return hasConverged(those, leaders, oracle);
    };
    return until(what, isReached, this.#limitMs);
  }

  /** A write, and then reads of everything, must succeed: whoever converges and serves nobody is of no use. */
  #serve(what: string, members: readonly SimulatedMember[], isVoid?: () => boolean): Promise<void> {
    const { probe, until } = this.#parts;
    probe.start(members, what);
    return until(
      () => `${what}: ${probe.complaint}`,
      () => probe.isServed || isVoid?.() === true,
      this.#limitMs,
    );
  }

  #checkEqualStates(members: readonly SimulatedMember[]): void {
    const { digest } = this.#parts;
    if (digest === null) return;
    const [first, ...others] = members.map(({ id, stateMachine }) => ({
      id,
      content: digest(stateMachine),
    }));
    for (const other of others) {
      if (other.content !== first?.content)
        throw new OracleViolation(
          "equal state",
          `nodes ${String(first?.id)} and ${other.id} applied the same entries and hold different states`,
        );
    }
  }

  /** Whatever was queued while things went wrong has been dealt with. */
  async #checkQueues(): Promise<void> {
    const { world, until } = this.#parts;
    const crowded = (): [string, number] | undefined =>
      [...world.pendingByProcess()].find(([, count]) => count > maxPending);
    const drainedAt = world.now() + drainMs;
    if (crowded() !== undefined)
      await until("rest", () => world.now() >= drainedAt || crowded() === undefined, 2 * drainMs);
    const [name, count] = crowded() ?? [];
    if (name !== undefined)
      throw new OracleViolation("queues", `${name} is at rest, and ${count} things are due there`);
  }

  /** Whoever runs can be closed, whatever it is busy with, and leaves no file open. */
  async #close(): Promise<void> {
    const { fleet, clients, until } = this.#parts;
    const open = new Set<SimulatedMember>();
    let areClientsOpen = true;
    let violation: OracleViolation | null = null;
    for (const member of fleet.members) {
      const { id, node } = member;
      if (node === null) continue;
      open.add(member);
      node.close().then(
        () => {
          open.delete(member);
          if (!member.hasFailed) this.#closed.add(member);
        },
        (error: unknown) => {
          if (isExcused(member, error)) open.delete(member);
          else
            violation = new OracleViolation(
              "close",
              `node ${id} could not close: ${String(error)}`,
            );
        },
      );
    }
    void clients.close().then(() => {
      areClientsOpen = false;
    });
    // Whoever was about to leave anyway ends its process when it is closed, and nobody hears the rest.
    const isOver = (): boolean =>
      !areClientsOpen && [...open].every(({ process }) => process.state === "dead");
    await until("the end of every node", () => isOver() || violation !== null, closeLimitMs);
    if (violation !== null) throw violation;
    for (const member of fleet.members) {
      checkHandles(member, 0);
      // Whoever would start it again a while after its last death comes too late.
      member.outOfService ??= "held";
      member.kill();
    }
  }

  /** What is on the disks is what the nodes said that they had written, neither less nor more nor otherwise. */
  async #checkStoredLogs(): Promise<void> {
    const { world, fleet, oracle, nemesis, marks } = this.#parts;
    const sound: { member: SimulatedMember; stored: StoredLog }[] = [];
    for (const member of fleet.members) {
      if (!oracle.knows(member.id)) continue;
      const stored = await this.#read(world, member);
      const isDamaged = nemesis.atlas.has(member);
      if (isDamaged) marks.sometimes("a damaged log was read");
      if (stored === null && !isDamaged)
        throw new OracleViolation(
          "stored log",
          `the log of node ${member.id} says that it is damaged`,
        );
      if (stored === null) continue;
      // Who was killed may have died before it wrote what it had just appended.
      const isComplete = this.#closed.has(member) && !isDamaged;
      oracle.checkStored(member.id, stored, isComplete);
      if (isComplete) sound.push({ member, stored });
    }
    if (sound.length === 0) return;
    const random = world.random.fork("rot");
    const { member, stored } = random.pick(sound);
    await world.runUntilSettled(probeRot(world, member, stored, random), {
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
      "handles",
      `node ${id} has ${openFiles} files open, where ${most} would do`,
    );
}
