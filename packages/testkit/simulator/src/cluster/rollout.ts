import type { SeededRandom } from "@octopii/testing";
import type { RunContext } from "./fleet.ts";
import type { SimulatedMember } from "./simulated-member.ts";

/** One rolling restart. `allButOne` leaves the first node on its old code. */
export interface Stage<Code> {
  readonly code: Code;
  readonly nodes: "all" | "one" | "allButOne";
  /** Whether the stage ends at a node that stays unready. By default, the operator forces it on. */
  readonly mayStall?: boolean;
}

/** How code is deployed. `rollback` first reaches all nodes, and `canaryRollback` only one. */
export type Strategy = "full" | "canary" | "canaryRollback" | "rollback";

/** Returns the strategies for a deploy. One with a migration cannot be rolled back. */
export const listStrategies = (hasMigration: boolean): Strategy[] =>
  hasMigration ? ["full", "canary"] : ["full", "canaryRollback", "rollback", "canary"];

/** Returns the stages that deploy `after` on a cluster that runs `before`. */
export function listStages<Code>(before: Code, after: Code, strategy: Strategy): Stage<Code>[] {
  const first: Stage<Code> = { code: after, nodes: strategy.startsWith("canary") ? "one" : "all" };
  if (strategy === "full") return [first];
  return [first, { code: strategy === "canary" ? after : before, nodes: "all" }];
}

/** The mean time for which the cluster runs before each stage, and after the last. */
const holdMs = 800;
/** The mean time from the start of one node to the shutdown of the next. */
const stepMs = 300;
/** A node that has not closed after this time is killed. */
const gracePeriodMs = 2_000;
/** How long a rollout waits for a restarted node to become ready. */
const readyTimeoutMs = 2_000;
const pollMs = 20;

/**
 * Restarts the nodes one at a time with other code. Two stages in three wait for each node to be
 * ready, as an orchestrator does. The others do not, because safety must not depend on that.
 */
export class Rollout<Code> {
  isDone = false;
  /** The code that last reached all nodes. */
  completed: Code;
  /** Called when an awaited node is ready. Returns why it should not be, or null. */
  findReadinessError: (id: number) => string | null = () => null;
  readonly #stages: readonly Stage<Code>[];
  /** The code of the nodes that later stages have reached, by ID. */
  readonly #assigned = new Map<number, Code>();

  constructor(first: Code, stages: readonly Stage<Code>[]) {
    this.completed = first;
    this.#stages = stages;
  }

  /** Returns the code with which a node starts, also when a fault restarts it. */
  getCode(id: number): Code {
    return this.#assigned.get(id) ?? this.completed;
  }

  estimateDurationMs(nodeCount: number): number {
    const restarts = this.#stages.map(({ nodes }) => (nodes === "one" ? 1 : nodeCount));
    return restarts.reduce((sum, count) => sum + count * stepMs + holdMs, holdMs);
  }

  start(run: RunContext): void {
    const { world } = run;
    const delays = this.#run(run, world.random.fork("rollout"));
    const resume = (): void => {
      const { done, value } = delays.next();
      if (done) this.isDone = true;
      else world.scheduler().setTimer(value, resume);
    };
    resume();
  }

  /** Yields the time to wait before each step. */
  *#run(run: RunContext, random: SeededRandom): Generator<number, void> {
    const { fleet, world } = run;
    const policies = world.random.fork("rollout readiness");
    const vary = (meanMs: number): number => random.between(meanMs / 2, 1.5 * meanMs);
    yield vary(holdMs);
    for (const { code, nodes, mayStall } of this.#stages) {
      const waitsForReadiness = policies.chance(2, 3);
      const isPending = ({ id }: SimulatedMember): boolean =>
        this.getCode(id) !== code && (nodes !== "allButOne" || id !== 1);
      // Members may join during the stage.
      while (fleet.members.some(isPending)) {
        const member = random.pick(fleet.members.filter(isPending));
        this.#assigned.set(member.id, code);
        yield* restart(member);
        const nextStepAt = world.now() + vary(stepMs);
        if (waitsForReadiness) {
          yield* this.#waitUntilReady(run, member);
          if (mayStall && !isReady(member)) break;
        }
        yield Math.max(0, nextStepAt - world.now());
        if (nodes === "one") break;
      }
      if (nodes === "all" && !fleet.members.some(isPending)) this.completed = code;
      yield vary(holdMs);
    }
  }

  *#waitUntilReady(run: RunContext, member: SimulatedMember): Generator<number, void> {
    for (let waitedMs = 0; waitedMs < readyTimeoutMs && !isReady(member); waitedMs += pollMs)
      yield pollMs;
    if (!isReady(member)) return run.mark("deploy: node stayed unready");
    const error = this.findReadinessError(member.id);
    if (error !== null) run.violate("invariant", `node ${member.id} is ready, but ${error}`);
  }
}

function isReady(member: SimulatedMember): boolean {
  const status = member.isStarted ? member.node?.status() : undefined;
  return status !== undefined && status.leaderId !== 0 && !status.cannotUseState;
}

function* restart(member: SimulatedMember): Generator<number, void> {
  const { process } = member;
  const mustStop = (): boolean => process.state !== "dead" && member.outOfService !== "held";
  if (mustStop()) member.leave();
  for (let waitedMs = 0; waitedMs < gracePeriodMs && mustStop(); waitedMs += pollMs) yield pollMs;
  if (mustStop()) member.kill();
  member.start();
}
