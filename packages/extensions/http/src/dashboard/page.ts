import { getClusterPage } from "@octopii/dashboard";
import { createReply, type Routes } from "../router.js";
import type { Monitor } from "./monitor.js";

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
