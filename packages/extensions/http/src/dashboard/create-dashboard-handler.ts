import { aFunction, checkArgument } from "@octopii/common";
import { getClusterPage } from "@octopii/dashboard";
import { systemClock } from "@octopii/system";
import { createReply, createRouter, type HttpHandler, type Routes } from "../router.js";
import { Monitor, type PollMembers } from "./monitor.js";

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

/** Creates the routes of the page and of the data that it polls. */
export function createDashboardRoutes(monitor: Monitor): Routes {
  return {
    "/": () => {
      const { html, policy } = getClusterPage();
      return createReply(200, html, {
        "content-type": "text/html; charset=utf-8",
        "content-security-policy": `${policy}; frame-ancestors 'self'`,
      });
    },
    "/dashboard.json": async () =>
      createReply(200, JSON.stringify(await monitor.read()), {
        "content-type": "application/json",
      }),
  };
}
