/**
 * Deterministic simulation of whole clusters with fault injection, and a linearizability checker.
 *
 * @packageDocumentation
 */

export { type Explanation, explain } from "./explain.ts";
export { sometimes } from "./io/current-run.ts";
export * from "./linearizability/index.ts";
export type { HistoryOperation } from "./linearizability/model.ts";
export type { AppendMapInput, AppendMapOutput } from "./linearizability/models/append-map.ts";
export type { Cell, Scalar } from "./linearizability/models/cell.ts";
export type { RegisterInput, RegisterOutput } from "./linearizability/models/register.ts";
export { testStateMachine } from "./machine-test/test-state-machine.ts";
export type { ClusterRunResult } from "./run/options.ts";
export type { Workload } from "./service/service.ts";
export { simulate } from "./simulate.ts";
