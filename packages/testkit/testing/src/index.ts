/**
 * Deterministic implementations of the Octopii interfaces: a seeded simulation of time, randomness,
 * disks and the network; an in-memory transport; and a manually advanced clock.
 *
 * @packageDocumentation
 */
export type { DiskOperation } from "./disk/faults.ts";
export { createMemoryFileSystem } from "./disk/memory-file-system.ts";
export { type DiskConfig, type DiskOptions, diskDefaults } from "./disk/options.ts";
export type {
  DiskImage,
  PowerLossOptions,
  SimulatedDisk,
} from "./disk/simulated-disk.ts";
export { isTestingError, TestingError } from "./errors.ts";
export { createManualTime, type ManualTime } from "./manual-time/manual-time.ts";
export { createMemoryNetwork, type MemoryNetwork } from "./memory-transport/memory-network.ts";
export { createMemoryTransport } from "./memory-transport/memory-transport.ts";
export type { MemoryTransportLimits } from "./memory-transport/options.ts";
export { DatagramSocket } from "./network/datagram-socket.ts";
export type { LinkOptions } from "./network/options.ts";
export type { NetworkFault } from "./network/simulated-network.ts";
export { createRandom, SeededRandom } from "./random/seeded-random.ts";
export type { SimulationOptions } from "./world/options.ts";
export { SimulatedProcess } from "./world/simulated-process.ts";
export type { TraceRecord } from "./world/trace.ts";
export { createSimulation, World } from "./world/world.ts";
