import { type DiskConfig, diskDefaults } from "@octopii/testing";
import type { ClusterPlan } from "./plan.js";

/** Returns the disk configuration for when no fault is active. */
export function getHealthyDiskConfig({ meanSyncMs }: ClusterPlan): DiskConfig {
  return { ...diskDefaults, syncLatency: { minMs: meanSyncMs / 3, meanMs: meanSyncMs } };
}
