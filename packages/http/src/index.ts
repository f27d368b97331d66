export {
  type CollectMetricsOptions,
  collectMetrics,
  type MetricsCollector,
} from "./metrics/collect-metrics.js";
export type { ObservedNode } from "./observed-node.js";
