import type { NodeEvent } from "@octopii/core";
import type { NetworkFault, SimulatedProcess } from "@octopii/testing";
import type { RunContext } from "../cluster/fleet.ts";
import { getHost, type SimulatedMember } from "../cluster/simulated-member.ts";
import type { SimulatedNode } from "../cluster/simulated-node.ts";
import { getCauseCodes, isInjectedDiskError } from "./expected-errors.ts";

/** How long a checked node may run during the fault phase. */
const maxRunMs = 1_500;
/** How long it keeps running after a verdict, so that clients can reach it. */
const lingerMs = 200;

/** A coverage mark if the node behaved correctly, a message if it did not, or null if undecided. */
export type Verdict = { readonly mark: string } | { readonly wrong: string } | null;

/**
 * Starts a node on a disk that lacks acknowledged data, and specifies how it must behave. The node
 * is partitioned from all other members, but clients can reach it.
 */
export interface BadDiskCheck {
  readonly member: SimulatedMember;
  /** Describes the disk in messages. */
  readonly what: string;
  /** Called while the machine is off, just before the node starts. */
  prepare?(): void;
  started(node: SimulatedNode): Verdict;
  /** Called if the node failed to start or stopped. */
  failed(error: unknown): Verdict;
}

/** One execution of a {@link BadDiskCheck}. */
export interface BadDiskRun {
  isOver(): boolean;
  end(): void;
}

/** The part of `FaultContext` that the checks need. */
interface CheckContext extends RunContext {
  undo(durationMs: number, work: () => void): void;
  later(afterMs: number, work: () => void): void;
}

/**
 * Runs nodes on corrupt and stale disks. A check that other faults interrupt is repeated on
 * the healed cluster.
 */
export class BadDiskChecks {
  /** Checks without a verdict. */
  readonly open: Set<BadDiskCheck> = new Set();
  readonly #context: () => CheckContext;

  constructor(context: () => CheckContext) {
    this.#context = context;
  }

  schedule(check: BadDiskCheck, afterMs: number): void {
    const context = this.#context();
    this.open.add(check);
    context.later(afterMs, () => context.undo(maxRunMs, this.run(check).end));
  }

  run(check: BadDiskCheck): BadDiskRun {
    const context = this.#context();
    const { member } = check;
    member.crash();
    check.prepare?.();
    const fence = fenceOff(context, member);
    let isEnded = false;
    const end = (): void => {
      if (isEnded) return;
      isEnded = true;
      member.crash();
      fence.heal();
    };
    const record = (verdict: Verdict): void => {
      if (this.#record(check, process, verdict)) context.later(lingerMs, end);
    };
    const failed = (error: unknown): void => {
      if (isInjectedDiskError(member, getCauseCodes(error))) context.undo(0, end);
      else record(check.failed(error));
    };
    const { node, process } = member.createImpostor((event) => {
      if (event.type === "stopped" || event.type === "halted") failed(event.error);
      else if (isParticipating(event)) record({ wrong: `participated in Raft (${event.type})` });
    });
    node.start().then(() => record(check.started(node)), failed);
    return {
      end,
      isOver: () => !this.open.has(check) || process.state === "dead",
    };
  }

  /** @returns whether there is a verdict. */
  #record(check: BadDiskCheck, process: SimulatedProcess, verdict: Verdict): boolean {
    if (verdict === null || process.state === "dead") return false;
    this.open.delete(check);
    if ("mark" in verdict) this.#context().mark(verdict.mark);
    else
      this.#context().violate(
        "lost disk",
        `node ${check.member.id} on ${check.what} ${verdict.wrong}`,
      );
    return true;
  }
}

/**
 * Partitions a member from all others except `peer`. Includes machines that do not exist yet: the
 * spares and one replacement for each initial member.
 */
export function fenceOff(
  { world, plan }: Pick<CheckContext, "world" | "plan">,
  { host }: SimulatedMember,
  peer?: SimulatedMember,
): NetworkFault {
  const machines = Array.from({ length: 2 * plan.nodes + plan.spares }, (_, at) => getHost(at + 1));
  return world.network.partition(
    [host],
    machines.filter((other) => other !== host && other !== peer?.host),
  );
}

function isParticipating(event: NodeEvent): boolean {
  return (
    event.type === "append" ||
    ((event.type === "role" || event.type === "leader") && event.leaderId !== 0)
  );
}
