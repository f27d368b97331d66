import { drawPlan } from "../../packages/testkit/simulator/src/plan/draw.ts";
import type { ClusterPlan } from "../../packages/testkit/simulator/src/plan/plan.ts";
import { runService } from "../../packages/testkit/simulator/src/run/cluster-run.ts";
import type {
  ClusterRunOptions,
  ClusterRunResult,
} from "../../packages/testkit/simulator/src/run/options.ts";
import type { SimulatedService } from "../../packages/testkit/simulator/src/service/service.ts";
import { createRandom, type SeededRandom } from "../../packages/testkit/testing/src/index.ts";
import { runDirectories } from "./directories/run-directories.ts";
import { getProfile } from "./profiles.ts";
import { createAsyncMachine } from "./workloads/async-machine.ts";
import { bankService } from "./workloads/bank-service.ts";
import { crashService } from "./workloads/crash-service.ts";
import { deployService } from "./workloads/deploys/deploy-service.ts";
import { jobService } from "./workloads/job-service.ts";
import { keyValueService } from "./workloads/key-value-service.ts";
import { lockService } from "./workloads/lock-service.ts";
import { orderService } from "./workloads/order/order-service.ts";
import { overloadService } from "./workloads/overload-service.ts";
import { standaloneServerHost } from "./workloads/standalone-server.ts";
import { storeUploadService } from "./workloads/store-uploads/store-upload-service.ts";
import { tableService } from "./workloads/table-service.ts";
import { typedMapService } from "./workloads/typed/typed-map-service.ts";
import { typedService } from "./workloads/typed/typed-service.ts";
import { uploadService } from "./workloads/uploads/upload-service.ts";
import { withBackup } from "./workloads/with-backup.ts";
import { withFiles } from "./workloads/with-files.ts";
import { withUpgrade } from "./workloads/with-upgrade.ts";

/** One seed in this many has a backup, which makes a run longer. */
const backupPeriod = 6;
/**
 * A backup starts with a snapshot, and a store's has up to a megabyte. At the lowest rate that a
 * seed draws, writing it would take longer than the healed cluster has to finish the backup.
 */
const minStoreBackupBytesPerSecond = 100_000;

const services = {
  keyValue: keyValueService,
  bank: bankService,
  locks: lockService,
  jobs: jobService,
  crashes: crashService,
  overload: overloadService,
  tables: tableService,
  typedMap: typedMapService,
  typed: typedService,
  order: orderService,
  uploads: uploadService,
  storeUploads: storeUploadService,
  deploys: deployService,
};

/**
 * Returns the plan that a seed gives, with overrides applied, without running it.
 * @throws {RangeError} if the profile is unknown or the overrides are invalid.
 */
export function createPlan({ seed, profile = "swarm", plan }: ClusterRunOptions): ClusterPlan {
  const selected = getProfile(profile);
  const ranges = { ...selected, ...selected.vary?.(seed) };
  const rate = drawPlan(seed, ranges).tuning.snapshotBytesPerSecond ?? 0;
  const isSlow = rate > 0 && rate < minStoreBackupBytesPerSecond;
  if (!isSlow || selected.service === "keyValue" || drawBackup(seed, selected.hasFiles) === null)
    return drawPlan(seed, ranges, plan);
  const tuning = { ...ranges.tuning, snapshotBytesPerSecond: minStoreBackupBytesPerSecond };
  return drawPlan(seed, { ...ranges, tuning }, plan);
}

/** Returns the random numbers of a seed's backup, or null if it has none. */
function drawBackup(seed: number, hasFiles = false): SeededRandom | null {
  const random = createRandom(`${seed}/backup`);
  return random.chance(1, hasFiles ? 2 : backupPeriod) ? random : null;
}

/**
 * Runs one seed with the workload of its profile. A failed check is returned as `failure`.
 * @throws {RangeError} if the profile is unknown or the overrides are invalid.
 */
export async function runCluster(options: ClusterRunOptions): Promise<ClusterRunResult> {
  const plan = createPlan(options);
  const { service, isAsync, isStandalone, isUpgraded, hasDirectories, hasFiles } = getProfile(
    options.profile ?? "swarm",
  );
  if (hasDirectories) return runDirectories(options, plan, isStandalone === true);
  const base: SimulatedService<unknown, unknown> = {
    ...services[service](plan, options.seed),
    ...(isAsync && { source: createAsyncMachine }),
    ...(isStandalone && { source: standaloneServerHost }),
  };
  const upgraded = isUpgraded ? withUpgrade(base, createRandom(`${options.seed}/upgrade`)) : base;
  const plain = hasFiles ? withFiles(upgraded, createRandom(`${options.seed}/files`)) : upgraded;
  const random = drawBackup(
    options.seed,
    hasFiles || service === "uploads" || service === "storeUploads",
  );
  // Only core has backups, and the checks of a flood allow for no other load.
  if (random === null || service === "overload" || isStandalone)
    return runService(options, plan, plain);
  // The workloads of the other stores watch from the first revision.
  return runService(options, plan, withBackup(plain, random, service === "tables"));
}
