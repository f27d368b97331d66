import type { Identify, PeerIdentity } from "@octopii/interfaces";
import type { DiskOptions } from "../disk/options.ts";
import type { DiskDevice } from "../disk/simulated-disk.ts";
import type { NetworkRegistry } from "../memory-transport/memory-network.ts";
import type { MemoryTransportLimits } from "../memory-transport/options.ts";
import type { DatagramSocket } from "../network/datagram-socket.ts";
import type { SimulatedNetwork } from "../network/simulated-network.ts";
import type { SimulatedEndpoint } from "../network/simulated-wire.ts";
import type { SeededRandom } from "../random/seeded-random.ts";
import type { EventLoop } from "./event-loop.ts";
import type { MachineClock } from "./machine-clock.ts";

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
