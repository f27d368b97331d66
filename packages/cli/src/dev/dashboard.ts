import { createDashboardHandler, type HttpServer, isHttpError, serveHttp } from "@octopii/http";
import type { DevCluster } from "./cluster.js";

const defaultPort = 7700;
const refreshIntervalMs = 1_000;

/**
 * Serves the dashboard from the supervisor, so that it survives the loss of any node.
 * @param address - Default: port 7700 on loopback, or a free port if that one is in use.
 */
export async function serveDashboard(
  cluster: DevCluster,
  address: string | undefined,
): Promise<HttpServer> {
  const handler = createDashboardHandler(async () => {
    await cluster.refresh();
    return cluster.report();
  });
  const server = await serveHttp(handler, address ?? defaultPort).catch((error: unknown) => {
    if (address !== undefined || !isHttpError(error)) throw error;
    return serveHttp(handler, 0);
  });
  const timer = setInterval(() => void handler.refresh(), refreshIntervalMs);
  return {
    url: server.url,
    close() {
      clearInterval(timer);
      return server.close();
    },
  };
}
