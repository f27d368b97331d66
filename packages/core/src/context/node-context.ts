import { createShippingLane, type ShippingLane } from "@octopii/shipping-lane";
import { NodeEventEmitter } from "../monitoring/node-event-emitter.ts";
import { Recorders } from "../monitoring/recorders.ts";
import { shareLoadedLane } from "../network/load-lane.ts";
import type { ResolvedDependencies } from "../options/dependencies.ts";
import { Permissions } from "../permissions/permissions.ts";
import { RetryTimers } from "../protocol/retry-timers.ts";
import type { BaseDependencies } from "../types/base-dependencies.ts";
import type { NodeConfig } from "../types/node-options.ts";

/** The state that a node has from its creation, before it is started. */
export interface NodeContext extends BaseDependencies {
  readonly config: NodeConfig;
  readonly dependencies: ResolvedDependencies;
  readonly permissions: Permissions;
  readonly events: NodeEventEmitter;
  readonly retryTimers: RetryTimers;
  readonly lane: ShippingLane;
  readonly recorders: Recorders;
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
  const { onOffer, onRequest, allowLaneClients } = dependencies;
  const permissions = new Permissions({ config, dependencies });
  lane.onOffer = onOffer && permissions.guardLane("offer", onOffer, allowLaneClients);
  lane.onRequest = onRequest && permissions.guardLane("fetch", onRequest, allowLaneClients);
  return {
    config,
    dependencies,
    clock,
    scheduler,
    logger,
    lane,
    permissions,
    retryTimers: new RetryTimers(scheduler),
    recorders: new Recorders(clock),
    events: new NodeEventEmitter(scheduler, logger),
  };
}
