/**
 * Deterministic implementations of the Octopii interfaces: a seeded simulation of time, randomness,
 * disks and the network; an in-memory transport; and a manually advanced clock.
 *
 * @packageDocumentation
 */
export type {
  DiskFaults,
  DiskOperation,
  FaultTrigger,
  PlannedFault,
  SilentFaultKind,
} from "./disk/faults.js";
export { createMemoryFileSystem } from "./disk/memory-file-system.js";
export { type DiskConfig, type DiskOptions, diskDefaults, type Latency } from "./disk/options.js";
export type {
  DiskImage,
  PowerLossOptions,
  SimulatedDisk,
} from "./disk/simulated-disk.js";
export type { SurvivalMode } from "./disk/survival.js";
export {
  isTestingError,
  TestingError,
  type TestingErrorCode,
} from "./errors.js";
export {
  createManualTime,
  type ManualTime,
  type ManualTimeOptions,
} from "./manual-time/manual-time.js";
export { createMemoryNetwork, type MemoryNetwork } from "./memory-transport/memory-network.js";
export { createMemoryTransport } from "./memory-transport/memory-transport.js";
export type {
  MemoryTransportLimits,
  MemoryTransportOptions,
} from "./memory-transport/options.js";
export { DatagramSocket } from "./network/datagram-socket.js";
export type { LinkOptions } from "./network/options.js";
export {
  type Direction,
  type NetworkFault,
  SimulatedNetwork,
} from "./network/simulated-network.js";
export type { Seed } from "./random/seeded-random.js";
export { createRandom, SeededRandom } from "./random/seeded-random.js";
export type { ProcessOptions } from "./world/machine.js";
export type { SimulationOptions } from "./world/options.js";
export type { MicrotaskMode } from "./world/runner.js";
export type { LifetimeState } from "./world/simulated-event.js";
export { SimulatedProcess } from "./world/simulated-process.js";
export type { TraceRecord } from "./world/trace.js";
export { createSimulation, type RunOptions, World } from "./world/world.js";
