import type {
  ClientOptions,
  NodeDependencies,
  NodeEvent,
  NodeOptions,
  Replicated,
  StateMachine,
} from "@octopii/core";
import type { ClientDependencies } from "@octopii/core/client";
import type { MessageTap } from "@octopii/core/internal";
import type { Logger, Scheduler } from "@octopii/interfaces";
import type { SeededRandom, SimulatedProcess } from "@octopii/testing";
import type { Calls } from "./calls.ts";
import type { SimulatedNode } from "./simulated-node.ts";

/** A node or client of a service that has its own API in place of `propose` and `query`. */
export interface Endpoint {
  /** Returns the first argument of `workload.call`. It reports each of its calls to `calls`. */
  track(calls: Calls): unknown;
  close(): Promise<void>;
}

/** A node of such a service. */
export interface HostedNode extends Endpoint {
  /** The node that faults, admin requests and oracles use. */
  readonly cluster: SimulatedNode;
  /** Damages the rows of a store. `flip` returns whether it did. */
  readonly rowRot?: { flip(random: SeededRandom): boolean; heal(): void };
  start(): Promise<void>;
}

/** The simulated environment of a node, and the hooks through which the oracles observe it. */
export interface HostDependencies
  extends Pick<SimulatedProcess, "clock" | "scheduler" | "random" | "fileSystem" | "transport">,
    Pick<NodeDependencies, "onOffer"> {
  readonly logger: Logger;
  readonly onEvent: (event: NodeEvent) => void;
  readonly onMessage?: MessageTap;
}

/** Creates the nodes and clients of a service that is built on core or on a standalone server. */
export interface ServiceHost {
  /** How many further clients run no operations, in processes that have faults. Default: 0. */
  readonly workerProcesses?: number;
  /**
   * @param observe - must wrap the service's state machine before the node receives it.
   * @param endProcess - kills the node's process, which a supervisor then restarts. Returns false
   *   if the process was already dead.
   */
  createNode(
    options: NodeOptions,
    dependencies: HostDependencies,
    observe: (machine: StateMachine) => StateMachine,
    endProcess: () => boolean,
  ): HostedNode;
  /**
   * Omitted if calls do not cross the network. All clients then call nodes in-process, and find the
   * leader themselves.
   */
  connect?(options: ClientOptions, dependencies: ClientDependencies): Endpoint;
}

/** A state machine factory for core's nodes, or a service that creates its own nodes. */
export type NodeSource = ((scheduler: Scheduler, id: number) => StateMachine) | ServiceHost;

/** Whether `target` belongs to a {@link ServiceHost}. */
export const isEndpoint = (target: Replicated | Endpoint): target is Endpoint => "track" in target;
