import type { Identify, PeerIdentity } from "@octopii/interfaces";
import type { DiskOptions } from "../disk/options.js";
import type { DiskDevice } from "../disk/simulated-disk.js";
import type { NetworkRegistry } from "../memory-transport/memory-network.js";
import type { MemoryTransportLimits } from "../memory-transport/options.js";
import type { DatagramSocket } from "../network/datagram-socket.js";
import type { SimulatedNetwork } from "../network/simulated-network.js";
import type { SimulatedEndpoint } from "../network/simulated-wire.js";
import type { SeededRandom } from "../random/seeded-random.js";
import type { EventLoop } from "./event-loop.js";
import type { MachineClock } from "./machine-clock.js";

/** Options of a machine and of all processes that run on it. */
export interface ProcessOptions {
  /** The identity that peers see. Default: a `read-write` client with the machine's name. */
  readonly identity?: PeerIdentity;
  /** Accepts or rejects a peer. Default: accepts every peer. */
  readonly identify?: Identify;
  readonly transport?: MemoryTransportLimits;
  readonly disk?: DiskOptions;
}

/** The state shared by all machines of a world. */
export interface WorldContext {
  readonly loop: EventLoop;
  readonly random: SeededRandom;
  readonly network: SimulatedNetwork;
  readonly memoryNetwork: NetworkRegistry;
  /** Returns a process ID that is unique within the world. */
  readonly nextPid: () => number;
  readonly socketAt: (host: string) => DatagramSocket | null;
}

/** The state that survives the death of a process: the host name, the clock and the disk. */
export interface Machine<Process> {
  readonly name: string;
  readonly options: ProcessOptions;
  readonly clock: MachineClock;
  readonly disk: DiskDevice;
  readonly context: WorldContext;
  /** The number of processes started on this machine. */
  starts: number;
  current: Process | null;
  /** The transport endpoint of the current process. */
  endpoint: SimulatedEndpoint | null;
}
