import type { Node, NodeEvent } from "@octopii/core";
import type { SimulatedProcess } from "@octopii/testing";
import { hostOf, type SimulatedMember } from "../cluster/simulated-member.js";
import type { FaultContext } from "./fault.js";
import { causeCodes, isDiskTrouble } from "./trouble.js";

/** While faults go on, a node on trial runs for so long at most. */
const hearingMs = 1_500;
/** And for so long after it has done what it had to: clients may come to it. */
const lingerMs = 200;

/** What a node has done, as a mark if it was right; null while that is open. */
export type Verdict = { readonly mark: string } | { readonly wrong: string } | null;

/** A node that is started on a disk which does not hold what its member has promised, and what it must do. */
export interface Trial {
  readonly member: SimulatedMember;
  /** What it is started on, for people. */
  readonly what: string;
  /** It runs on a new machine, beside the member's own node. */
  readonly isDouble?: boolean;
  /** The members that must be able to deal with it. It is kept from all others, for whom nothing is promised; never from clients. */
  peers(): readonly SimulatedMember[];
  /** Whether it must come to a verdict, if nothing hinders it. Default: yes. */
  isOwed?(peers: readonly SimulatedMember[]): boolean;
  /** Its machine is off, and about to be switched on. */
  prepare?(): void;
  started(node: Node): Verdict;
  /** It did not start, or has stopped. */
  failed(error: unknown): Verdict;
}

/** One run of a node on trial. */
export interface Hearing {
  isOver(): boolean;
  end(): void;
}

/** Runs nodes on lost, rotten and stale disks. Other faults may cut that short: then it is done again on the healed cluster. */
export class Trials {
  /** Those without a verdict. */
  readonly open: Set<Trial> = new Set();
  readonly #context: () => FaultContext;
  readonly #mark: (name: string) => void;
  readonly #doubles: string[] = [];

  constructor(context: () => FaultContext, mark: (name: string) => void) {
    this.#context = context;
    this.#mark = mark;
  }

  schedule(trial: Trial, afterMs: number): void {
    const context = this.#context();
    if (trial.isDouble !== true) this.open.add(trial);
    context.later(afterMs, () => context.undo(hearingMs, this.hear(trial).end));
  }

  hear(trial: Trial): Hearing {
    const context = this.#context();
    const { member, isDouble = false } = trial;
    const host = isDouble ? `${member.host}-double${this.#doubles.length + 1}` : member.host;
    if (isDouble) this.#doubles.push(host);
    else member.crash();
    trial.prepare?.();
    const peers = trial.peers();
    const fence = context.world.network.partition([host], this.#strangers(host, peers));
    let isEnded = false;
    const end = (): void => {
      if (isEnded) return;
      isEnded = true;
      (isDouble ? process : member).crash();
      fence.heal();
    };
    const judge = (verdict: Verdict): void => {
      if (this.#record(trial, process, verdict)) context.later(lingerMs, end);
    };
    const failed = (error: unknown): void => {
      if (isDiskTrouble(member, causeCodes(error))) context.undo(0, end);
      else judge(trial.failed(error));
    };
    const { node, process } = member.impostor(host, (event) => {
      if (event.type === "stopped" || event.type === "halted") failed(event.error);
      else if (isTakingPart(event)) judge({ wrong: `took part in the cluster (${event.type})` });
    });
    node.start().then(() => judge(trial.started(node)), failed);
    return {
      end,
      isOver: () =>
        !this.open.has(trial) || process.state === "dead" || trial.isOwed?.(peers) === false,
    };
  }

  /** @returns whether there is a verdict. */
  #record(trial: Trial, process: SimulatedProcess, verdict: Verdict): boolean {
    if (verdict === null || process.state === "dead") return false;
    this.open.delete(trial);
    if ("mark" in verdict) this.#mark(verdict.mark);
    else
      this.#context().violate(
        "lost disk",
        `node ${trial.member.id}, on ${trial.what}, ${verdict.wrong}`,
      );
    return true;
  }

  /** Machines that are yet to be set up are among them: the spares, and one for each founder that may be replaced. */
  #strangers(host: string, peers: readonly SimulatedMember[]): string[] {
    const { nodes, spares } = this.#context().plan;
    const machines = Array.from({ length: 2 * nodes + spares }, (_, at) => hostOf(at + 1));
    return [...machines, ...this.#doubles].filter(
      (other) => other !== host && !peers.some((peer) => peer.host === other),
    );
  }
}

function isTakingPart(event: NodeEvent): boolean {
  return (
    event.type === "append" ||
    ((event.type === "role" || event.type === "leader") && event.leaderId !== 0)
  );
}
