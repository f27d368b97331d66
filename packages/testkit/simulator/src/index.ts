/**
 * Deterministic simulation of whole clusters with fault injection, and a linearizability checker.
 *
 * @packageDocumentation
 */

export { explain } from "./explain.js";
export { sometimes } from "./io/current-run.js";
export * from "./linearizability/index.js";
export { testStateMachine } from "./machine-test/test-state-machine.js";
export type { ClusterRunResult } from "./run/options.js";
export type { Workload } from "./service/service.js";
export { simulate } from "./simulate.js";
export { simulateDeploy } from "./simulate-deploy.js";
export { simulateStore } from "./simulate-store.js";
export type { StoreWorkloadContext } from "./store/options.js";
