import type { Method } from "@octopii/rpc";
import { defineCborMethod } from "./protocol.js";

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

/** Adapts the handler of `createMonitor`, which the node serves to attached processes. */
export const toMonitor =
  (handler: { fetch(request: Request): Promise<Response> } | undefined): Monitor =>
  async ({ method, url }) => {
    const response =
      (await handler?.fetch(new Request(url, { method }))) ??
      new Response("The process that runs the node has no createMonitor.\n", { status: 501 });
    return { status: response.status, headers: [...response.headers], body: await response.text() };
  };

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
