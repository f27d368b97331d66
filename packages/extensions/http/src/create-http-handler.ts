import {
  checkArgument,
  checkDependencies,
  checkOptions,
  integer,
  maxTimerMs,
  objectOrEmpty,
  sleep,
  text,
  withMethods,
} from "@octopii/common";
import type { Node } from "@octopii/core";
import type { Clock, Scheduler } from "@octopii/interfaces";
import { systemClock, systemScheduler } from "@octopii/system";
import { Registry } from "prom-client";
import type { MemberReport } from "./dashboard/member-report.ts";
import { createDashboardRoutes, Monitor } from "./dashboard/monitor.ts";
import { createHealthRoutes } from "./health.ts";
import { collectMetrics } from "./metrics/collect-metrics.ts";
import type { MetricsRegistry } from "./metrics/exporter.ts";
import type { ObservedNode } from "./metrics/node-series.ts";
import { createReply, createRouter, type HttpHandler, type Reply, type Routes } from "./router.ts";

/** A scrape takes a few milliseconds, so it uses a few percent of the event loop at most. */
const minIntervalMs = 100;

/** Options of {@link createHttpHandler}. */
export interface HttpHandlerOptions {
  /**
   * Receives the node's metrics. `/metrics` serves all of its contents. Default: a new registry.
   */
  readonly registry?: MetricsRegistry;
  /** A prefix of all paths, such as `/ops`. Omit it if the framework removes the prefix. */
  readonly basePath?: string;
  /**
   * How long `/readyz` waits for the leader's commit index, and then for this node to apply it.
   * Default: 1,000.
   */
  readonly maxLagMs?: number;
}

/** The dependencies of {@link createHttpHandler}. Default: those of the system. */
export interface HttpHandlerDependencies {
  readonly clock?: Clock;
  readonly scheduler?: Scheduler;
}

/** The handler of one node. */
export interface NodeHttpHandler extends HttpHandler {
  /** Removes the node's metrics from the registry, and stops measuring the event-loop delay. */
  close(): void;
  [Symbol.dispose](): void;
}

/** The dashboard shows a member as down if it does not respond within this time. */
const statusTimeoutMs = 1_000;

/**
 * Creates a read-only handler for `/metrics`, `/livez`, `/readyz` and the dashboard at `/`. The
 * node need not have started. The handler authenticates no requests.
 */
export function createHttpHandler(
  node: ObservedNode,
  options: HttpHandlerOptions = {},
  dependencies: HttpHandlerDependencies = {},
): NodeHttpHandler {
  const call = "createHttpHandler()";
  const core =
    "cluster" in objectOrEmpty(node) ? (node as { cluster: Node }).cluster : (node as Node);
  checkArgument(call, "node", core, withMethods("a node", "status", "memberStatus"));
  checkOptions(call, options, {
    registry: withMethods("a prom-client registry", "metrics", "registerMetric"),
    basePath: text("a path that starts with /", /^\/[^?#]*$/),
    maxLagMs: integer(1, maxTimerMs),
  });
  checkDependencies(call, dependencies);
  const { registry = new Registry(), basePath, maxLagMs = 1_000 } = options;
  const { clock = systemClock, scheduler = systemScheduler } = dependencies;
  const { close } = collectMetrics(node, { registry });
  const routes = {
    "/metrics": async () =>
      createReply(200, await registry.metrics(), { "content-type": registry.contentType }),
    ...createHealthRoutes(core, { maxLagMs, clock, scheduler }),
    ...createDashboardRoutes(createMonitor(core, clock)),
  };
  const router = createRouter(batchRequests(routes, clock, scheduler), basePath);
  return Object.assign(router, { close, [Symbol.dispose]: close });
}

/** Creates a monitor that records the node's elections and alarms even while no page is open. */
function createMonitor(node: Node, clock: Clock): Monitor {
  const monitor = new Monitor(() => pollMembers(node), clock);
  const { log } = monitor;
  const status = node.status();
  log.observeLeader(status.leaderId, status.term, null);
  log.observeAlarms(status, null);
  node.events.on("leader:changed", ({ leaderId, term }) =>
    log.observeLeader(leaderId ?? 0, term, clock.wallTime()),
  );
  node.events.on("alarm", (alarm) => log.raiseAlarm(node.id, alarm, clock.wallTime()));
  node.events.on("alarm:cleared", ({ type }) => log.clearAlarm(node.id, type, clock.wallTime()));
  return monitor;
}

function pollMembers(node: Node): Promise<MemberReport[]> {
  const own = node.status();
  const members = own.members.some(({ id }) => id === own.id) ? own.members : [...own.members, own];
  return Promise.all(
    members.map(async ({ id, address }) => ({
      id,
      address,
      status: await node.memberStatus(id, { timeoutMs: statusTimeoutMs }).catch(() => null),
    })),
  );
}

/**
 * Runs each route at most once per interval. The requests that arrive in between share the next
 * run, so no response is older than its request.
 */
function batchRequests(routes: Routes, clock: Clock, scheduler: Scheduler): Routes {
  const batch = (route: Routes[string]): Routes[string] => {
    let next: Promise<Reply> | null = null;
    let ranAt = Number.NEGATIVE_INFINITY;
    return () => {
      const waitMs = ranAt + minIntervalMs - clock.now();
      next ??= (waitMs > 0 ? sleep(scheduler, waitMs) : Promise.resolve()).then(() => {
        next = null;
        ranAt = clock.now();
        return route();
      });
      return next;
    };
  };
  return Object.fromEntries(Object.entries(routes).map(([path, route]) => [path, batch(route)]));
}
