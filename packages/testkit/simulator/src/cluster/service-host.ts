import type {
  ClientOptions,
  Node,
  NodeDependencies,
  NodeOptions,
  Replicated,
  StateMachine,
} from "@octopii/core";
import type { ClientDependencies } from "@octopii/core/client";
import type { Scheduler } from "@octopii/interfaces";
import type { SeededRandom } from "@octopii/testing";
import type { Calls } from "./calls.js";

/** A node or client of a service that has its own API in place of `propose` and `query`. */
export interface Endpoint {
  /** Returns the first argument of `workload.call`. It reports each of its calls to `calls`. */
  track(calls: Calls): unknown;
  close(): Promise<void>;
}

/** A node of such a service. */
export interface HostedNode extends Endpoint {
  /** The core node, which faults, admin requests and oracles use. */
  readonly cluster: Node;
  /** Damages the rows of a store. `flip` returns whether it did. */
  readonly rowRot?: { flip(random: SeededRandom): boolean; heal(): void };
  start(): Promise<void>;
}

/** Creates the nodes and clients of a service that is built on top of core. */
export interface ServiceHost {
  /** How many further clients run no operations, in processes that have faults. Default: 0. */
  readonly workerProcesses?: number;
  /**
   * @param observe - must wrap the service's state machine before the core node receives it.
   * @param endProcess - kills the node's process, which a supervisor then restarts. Returns false
   *   if the process was already dead.
   */
  createNode(
    options: NodeOptions,
    dependencies: Omit<NodeDependencies, "stateMachine">,
    observe: (machine: StateMachine) => StateMachine,
    endProcess: () => boolean,
  ): HostedNode;
  connect(options: ClientOptions, dependencies: ClientDependencies): Endpoint;
}

/** A state machine factory for core's nodes, or a service that creates its own nodes. */
export type NodeSource = ((scheduler: Scheduler) => StateMachine) | ServiceHost;

/** Whether `target` belongs to a {@link ServiceHost}. */
export const isEndpoint = (target: Replicated | Endpoint): target is Endpoint => "track" in target;
