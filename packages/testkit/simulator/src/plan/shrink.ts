import type { ClusterRunResult, RunFailure } from "../run/options.ts";
import type { ClusterPlan, KeptSteps } from "./plan.ts";

/** The parts of a run's result that shrinking needs. */
export type ShrinkTrial = Pick<
  ClusterRunResult,
  "failure" | "last" | "faults" | "changes" | "events"
>;

/** Runs a plan. Resolves to null if the run produced no result. */
export type Attempt = (plan: ClusterPlan) => Promise<ShrinkTrial | null>;

/** Limits of {@link shrink}. */
export interface ShrinkLimits {
  /** Maximum number of runs. */
  readonly attempts: number;
  /** Return true to stop early. */
  readonly isOver: () => boolean;
}

/** The smallest run found that fails the same check as the original. */
export interface ShrinkResult {
  readonly plan: ClusterPlan;
  readonly check: ShrinkTrial;
  readonly attempts: number;
}

/**
 * Shrinks a failing run. First reduces operations, nodes, clients and background faults, then omits
 * individual faults, operator steps and operations. A reduction is kept if the same check still
 * fails. Source: ddmin, Zeller and Hildebrandt 2002.
 * @returns null if the original failure does not reproduce.
 */
export async function shrink(
  original: ClusterPlan,
  failure: RunFailure,
  attempt: Attempt,
  limits: ShrinkLimits,
): Promise<ShrinkResult | null> {
  const check = await attempt(original);
  if (check === null || check.failure?.oracle !== failure.oracle) return null;
  const search = new Search({ plan: original, check, attempts: 1 }, attempt, limits);
  for (let round = 0; round < 2; round++) {
    await search.halveOperations();
    await search.simplify();
    for (const which of ["faults", "changes", "operations"] as const) await search.omitSteps(which);
  }
  return search.best;
}

/** Simplifications, tried one at a time. */
const simplifications: readonly Partial<ClusterPlan>[] = [
  { nodes: 1 },
  { nodes: 3 },
  { nodes: 5 },
  { clients: 1, remoteClients: 0 },
  { clients: 2, remoteClients: 0 },
  { remoteClients: 0 },
  { maxBurst: 1 },
  { keys: 1 },
  { learners: 0, spares: 0 },
  { meanMsBetweenShipments: 0 },
  { valueBytes: 0 },
  { lossPerMillion: 0 },
  { duplicatePerMillion: 0 },
  { maxClockSkew: 0 },
  { electionDelays: [0] },
  { mixed: false },
  { repairs: false },
  { coreFirst: false },
  { meanDelayMs: 0.2 },
];

class Search {
  best: ShrinkResult;
  readonly #attempt: Attempt;
  readonly #limits: ShrinkLimits;

  constructor(best: ShrinkResult, attempt: Attempt, limits: ShrinkLimits) {
    this.best = best;
    this.#attempt = attempt;
    this.#limits = limits;
  }

  async halveOperations(): Promise<void> {
    for (let operations = this.best.plan.operations >> 1; operations > 0; operations >>= 1)
      if (!(await this.#try({ operations }))) return;
  }

  async simplify(): Promise<void> {
    for (const change of simplifications)
      if (isSimpler(change, this.best.plan)) await this.#try(change);
  }

  /** Omits steps in groups of decreasing size, starting from the end. */
  async omitSteps(which: keyof KeptSteps): Promise<void> {
    const { plan, check } = this.best;
    let kept: readonly number[] =
      plan.keep[which] ?? Array.from({ length: check.last[which] }, (_, i) => i + 1);
    for (let size = kept.length; size >= 1; size = Math.floor(size / 2)) {
      for (let end = kept.length; end > 0; end -= size) {
        if (this.#isOver()) return;
        const left = kept.filter((_, at) => at < end - size || at >= end);
        if (await this.#try({ keep: { ...this.best.plan.keep, [which]: left } })) kept = left;
      }
    }
  }

  async #try(change: Partial<ClusterPlan>): Promise<boolean> {
    if (this.#isOver()) return false;
    const attempts = this.best.attempts + 1;
    const plan = { ...this.best.plan, ...change };
    const check = await this.#attempt(plan);
    const isSame = check !== null && check.failure?.oracle === this.best.check.failure?.oracle;
    this.best = isSame ? { plan, check, attempts } : { ...this.best, attempts };
    return isSame;
  }

  #isOver(): boolean {
    return this.best.attempts >= this.#limits.attempts || this.#limits.isOver();
  }
}

function isSimpler(change: Partial<ClusterPlan>, plan: ClusterPlan): boolean {
  if (change.nodes !== undefined) return change.nodes < plan.nodes;
  if (change.clients !== undefined) return change.clients < plan.clients;
  return Object.keys(differences({ ...plan, ...change }, plan)).length > 0;
}

/** Returns the values of `plan` that differ from `drawn`: the overrides needed to replay it. */
export function differences(plan: ClusterPlan, drawn: ClusterPlan): Partial<ClusterPlan> {
  const changed = Object.entries(plan).filter(
    ([name, value]) => JSON.stringify(value) !== JSON.stringify(drawn[name as keyof ClusterPlan]),
  );
  return Object.fromEntries(changed);
}
