import { createDashboardHandler, type HttpServer, serveHttp } from "@octopii/http";
import { connectAdminClient, readClientConfig } from "../config/client-config.ts";
import { isLocalAddress, serveDataDashboard } from "../dashboard/serve-data-dashboard.ts";
import type { DevCluster } from "./cluster.ts";
import { createLayout } from "./layout.ts";

const refreshIntervalMs = 1_000;

/**
 * Serves the dashboard from the supervisor, so that it survives the loss of any node.
 * @param address - Default: port 7700 on loopback, or a free port if that one is in use. An address
 *   that other machines can reach gets only the cluster page.
 */
export async function serveDashboard(
  cluster: DevCluster,
  address: string | undefined,
): Promise<Pick<HttpServer, "url" | "close">> {
  const handler = createDashboardHandler(async () => {
    await cluster.refresh();
    return cluster.report();
  });
  const admin = await connectAdminClient(
    await readClientConfig(createLayout(cluster.directory).client.config),
  );
  const listening =
    address === undefined || isLocalAddress(address)
      ? serveDataDashboard(admin, handler, address)
      : serveHttp(handler, address);
  const server = await listening.catch(async (error: unknown) => {
    await admin.close();
    throw error;
  });
  const timer = setInterval(() => void handler.refresh(), refreshIntervalMs);
  return {
    url: server.url,
    async close() {
      clearInterval(timer);
      await server.close();
      await admin.close();
    },
  };
}
