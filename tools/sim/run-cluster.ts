import { drawPlan } from "../../packages/simulator/src/plan/draw.js";
import type { ClusterPlan } from "../../packages/simulator/src/plan/plan.js";
import { runService } from "../../packages/simulator/src/run/cluster-run.js";
import type {
  ClusterRunOptions,
  ClusterRunResult,
} from "../../packages/simulator/src/run/options.js";
import { getProfile } from "./profiles.js";
import { createAsyncMachine } from "./workloads/async-machine.js";
import { bankService } from "./workloads/bank-service.js";
import { crashService } from "./workloads/crash-service.js";
import { deployService } from "./workloads/deploys/deploy-service.js";
import { jobService } from "./workloads/job-service.js";
import { keyValueService } from "./workloads/key-value-service.js";
import { lockService } from "./workloads/lock-service.js";
import { tableService } from "./workloads/table-service.js";

const services = {
  keyValue: keyValueService,
  bank: bankService,
  locks: lockService,
  jobs: jobService,
  crashes: crashService,
  tables: tableService,
  deploys: deployService,
};

/**
 * Returns the plan that a seed gives, with overrides applied, without running it.
 * @throws {RangeError} if the profile is unknown or the overrides are invalid.
 */
export function createPlan({ seed, profile = "swarm", plan }: ClusterRunOptions): ClusterPlan {
  const selected = getProfile(profile);
  return drawPlan(seed, { ...selected, ...selected.vary?.(seed) }, plan);
}

/**
 * Runs one seed with the workload of its profile. A failed check is returned as `failure`.
 * @throws {RangeError} if the profile is unknown or the overrides are invalid.
 */
export async function runCluster(options: ClusterRunOptions): Promise<ClusterRunResult> {
  const plan = createPlan(options);
  const { service, isAsync } = getProfile(options.profile ?? "swarm");
  return runService<unknown, unknown>(options, plan, {
    ...services[service](plan, options.seed),
    ...(isAsync && { source: createAsyncMachine }),
  });
}
