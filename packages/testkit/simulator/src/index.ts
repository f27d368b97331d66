/**
 * Deterministic simulation of whole clusters with fault injection, and a linearizability checker.
 *
 * @packageDocumentation
 */

export { explain } from "./explain.js";
export { sometimes } from "./io/current-run.js";
export * from "./linearizability/index.js";
export type { StateMachineTestOptions } from "./machine-test/test-replica.js";
export { testStateMachine } from "./machine-test/test-state-machine.js";
export type { ClusterRunResult } from "./run/options.js";
export type { Workload } from "./service/service.js";
export { type SimulateOptions, simulate } from "./simulate.js";
export { type SimulateDeployOptions, simulateDeploy } from "./simulate-deploy.js";
export { simulateStore } from "./simulate-store.js";
export type { SimulateStoreOptions, StoreWorkloadContext } from "./store/options.js";
