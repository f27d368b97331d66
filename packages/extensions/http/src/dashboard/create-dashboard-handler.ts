import { aFunction, checkArgument } from "@octopii/common";
import { systemClock } from "@octopii/system";
import { createRouter, type HttpHandler } from "../router.ts";
import type { PollMembers } from "./member-report.ts";
import { createDashboardRoutes, Monitor } from "./monitor.ts";

/** A handler that serves only the dashboard. */
export interface DashboardHandler extends HttpHandler {
  /** Polls the members, to record history while no page is open. Rejects if `poll` does. */
  refresh(): Promise<void>;
}

/**
 * Creates a dashboard for a process that is not a member, so that it outlives every node.
 * @param poll - Returns the status of each member. Called at most about once per second.
 */
export function createDashboardHandler(poll: PollMembers): DashboardHandler {
  checkArgument("createDashboardHandler()", "poll", poll, aFunction);
  const monitor = new Monitor(poll, systemClock);
  return Object.assign(createRouter(createDashboardRoutes(monitor)), {
    async refresh(): Promise<void> {
      await monitor.read();
    },
  });
}
