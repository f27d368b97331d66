import { createShippingLane, type ShippingLane } from "@octopii/shipping-lane";
import { CommitTimer } from "../monitoring/commit-timer.js";
import { NodeEventEmitter } from "../monitoring/node-event-emitter.js";
import { Recorders } from "../monitoring/recorders.js";
import { shareLoadedLane } from "../network/load-lane.js";
import type { ResolvedDependencies } from "../options/dependencies.js";
import { Permissions } from "../permissions/permissions.js";
import { RetryTimers } from "../protocol/retry-timers.js";
import { ServiceRegistry } from "../rpc/service-registry.js";
import type { NodeConfig } from "../types/node-options.js";
import type { Components } from "./components.js";
import { LeaderTasks } from "./leader-tasks.js";
import type { EmbeddedNode } from "./node.js";
import type { Features } from "./start-features.js";

/** The state that a node has from its creation, before it is started. */
export interface NodeContext extends Pick<Components, "permissions" | "events" | "retryTimers"> {
  readonly config: NodeConfig;
  readonly dependencies: ResolvedDependencies;
  readonly services: ServiceRegistry;
  readonly lane: ShippingLane;
  readonly leaderTasks: LeaderTasks;
  readonly recorders: Recorders;
  readonly commitTimer: CommitTimer;
}

export function createNodeContext(
  config: NodeConfig,
  dependencies: ResolvedDependencies,
): NodeContext {
  const { clock, scheduler, fileSystem, logger } = dependencies;
  shareLoadedLane(createShippingLane);
  const lane = createShippingLane(
    { clock, scheduler, fileSystem, logger, random: dependencies.random.fork("shipping-lane") },
    config.shippingLane,
  );
  const { authorize, onOffer, onRequest, allowLaneClients } = dependencies;
  const showsStatusToRemoved = config.discovery !== null;
  const permissions = new Permissions(config.cluster, authorize, logger, showsStatusToRemoved);
  lane.onOffer = onOffer && permissions.guardLane("offer", onOffer, allowLaneClients);
  lane.onRequest = onRequest && permissions.guardLane("fetch", onRequest, allowLaneClients);
  const recorders = new Recorders(clock);
  const events = new NodeEventEmitter(scheduler, logger);
  return {
    config,
    dependencies,
    services: new ServiceRegistry(dependencies),
    lane,
    permissions,
    retryTimers: new RetryTimers(scheduler),
    recorders,
    commitTimer: new CommitTimer(clock, (latencyMs) => recorders.recordCommit(latencyMs)),
    events,
    leaderTasks: new LeaderTasks({ config, dependencies }, events.emitter),
  };
}

/** A started node. Only the code that wires the node sees all of it. */
export interface RunningNode extends Components, Features, Pick<EmbeddedNode, "listenLocally"> {
  /** Closes every component, even if some fail to close. */
  close(): Promise<void>;
}
