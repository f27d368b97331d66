import type { Method, RpcRouter } from "@octopii/rpc";
import { defineCborMethod } from "./protocol.ts";

/** The part of an HTTP request that reaches the node. It has no headers, such as cookies. */
export interface MonitorRequest {
  readonly method: string;
  readonly url: string;
}

/** An HTTP response as plain data. */
export interface MonitorReply {
  readonly status: number;
  readonly headers: [string, string][];
  readonly body: string;
}

/** Answers a request in the process that runs the node. */
export type Monitor = (request: MonitorRequest) => Promise<MonitorReply>;

export const monitorMethod: Method<MonitorRequest, MonitorReply> = defineCborMethod("monitor");

/** Serves the handler of `createMonitor` to attached processes, and returns it for this one. */
export function serveMonitor(
  router: RpcRouter,
  handler: { fetch(request: Request): Promise<Response> } | undefined,
): Monitor {
  const monitor: Monitor = async ({ method, url }) => {
    const response =
      (await handler?.fetch(new Request(url, { method }))) ??
      new Response("The process that runs the node has no createMonitor.\n", { status: 501 });
    return { status: response.status, headers: [...response.headers], body: await response.text() };
  };
  router.handle(monitorMethod, monitor);
  return monitor;
}

/** Implements `OpenedStore.monitor`. */
export async function fetchMonitor(monitor: Monitor, { method, url }: Request): Promise<Response> {
  try {
    const { body, ...init } = await monitor({ method, url });
    return new Response(body || null, init);
  } catch {
    // A readiness route is often public, and the error may name files and addresses.
    return new Response("notRunning: The node is starting or has stopped.\n", { status: 503 });
  }
}
