/**
 * Deterministic implementations of the Octopii interfaces: a seeded simulation of time, randomness,
 * disks and the network; an in-memory transport; and a manually advanced clock.
 *
 * @packageDocumentation
 */
export type { DiskOperation } from "./disk/faults.js";
export { createMemoryFileSystem } from "./disk/memory-file-system.js";
export { type DiskConfig, type DiskOptions, diskDefaults } from "./disk/options.js";
export type {
  DiskImage,
  PowerLossOptions,
  SimulatedDisk,
} from "./disk/simulated-disk.js";
export { isTestingError, TestingError } from "./errors.js";
export { createManualTime, type ManualTime } from "./manual-time/manual-time.js";
export { createMemoryNetwork, type MemoryNetwork } from "./memory-transport/memory-network.js";
export { createMemoryTransport } from "./memory-transport/memory-transport.js";
export type { MemoryTransportLimits } from "./memory-transport/options.js";
export { DatagramSocket } from "./network/datagram-socket.js";
export type { LinkOptions } from "./network/options.js";
export type { NetworkFault } from "./network/simulated-network.js";
export { createRandom, SeededRandom } from "./random/seeded-random.js";
export type { SimulationOptions } from "./world/options.js";
export { SimulatedProcess } from "./world/simulated-process.js";
export type { TraceRecord } from "./world/trace.js";
export { createSimulation, World } from "./world/world.js";
