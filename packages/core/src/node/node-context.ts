import type { ShippingLane } from "@octopii/shipping-lane";
import type { CommitTimer } from "../monitoring/commit-timer.js";
import type { Recorders } from "../monitoring/recorders.js";
import type { ResolvedDependencies } from "../options/dependencies.js";
import type { ServiceRegistry } from "../rpc/service-registry.js";
import type { NodeConfig } from "../types/node-options.js";
import type { Components } from "./components.js";
import type { EmbeddedNode } from "./node.js";
import type { Features } from "./start-features.js";

/** The state that a node has from its creation, before it is started. */
export interface NodeContext extends Pick<Components, "permissions" | "events" | "retryTimers"> {
  readonly config: NodeConfig;
  readonly dependencies: ResolvedDependencies;
  readonly services: ServiceRegistry;
  readonly lane: ShippingLane;
  readonly recorders: Recorders;
  readonly commitTimer: CommitTimer;
}

/** A started node. Only the code that wires the node sees all of it. */
export interface RunningNode extends Components, Features, Pick<EmbeddedNode, "listenLocally"> {
  /** Closes every component, even if some fail to close. */
  close(): Promise<void>;
}
