/**
 * Deterministic simulation of whole clusters with fault injection, and a linearizability checker.
 *
 * @packageDocumentation
 */

export { type Explanation, explain } from "./explain.js";
export { sometimes } from "./io/current-run.js";
export * from "./linearizability/index.js";
export type { HistoryOperation } from "./linearizability/model.js";
export type { AppendMapInput, AppendMapOutput } from "./linearizability/models/append-map.js";
export type { Cell, Scalar } from "./linearizability/models/cell.js";
export type { RegisterInput, RegisterOutput } from "./linearizability/models/register.js";
export { testStateMachine } from "./machine-test/test-state-machine.js";
export type { ClusterRunResult } from "./run/options.js";
export type { Workload } from "./service/service.js";
export { simulate } from "./simulate.js";
