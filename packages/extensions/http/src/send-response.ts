import type { ServerResponse } from "node:http";
import { finished } from "node:stream";
import { checkArgument, getErrorMessage, objectOrEmpty, rule } from "@octopii/common";
import { printToStderr } from "@octopii/system";
import { chooseCacheControl } from "./cache-control.ts";
import { toErrorResponse } from "./to-error-response.ts";

const aServerResponse = rule(
  "the response of node:http or Express",
  (value) => typeof objectOrEmpty(value).writeHead === "function",
);
const ignore = (): void => undefined;

/**
 * Sends a `Response`, such as that of {@link toFileResponse}, {@link toEventStream} or
 * {@link toErrorResponse}, through node:http or Express. It reads the body only as fast as the
 * client receives it, and cancels it if the client disconnects. If the body fails, it prints the
 * error to stderr and closes the connection, so that the client sees an incomplete response.
 *
 * A `Cache-Control` that is already set on `target` replaces the default of {@link toFileResponse},
 * and gains `no-transform`. One with `no-store` stays for every response.
 *
 * @param response - If this is a promise that rejects, the client gets {@link toErrorResponse} of
 *   its error. To use the error handler of Express instead, await it first.
 * @returns Resolves when the response has ended or the client has disconnected. It never rejects.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT` if `target` is no server response.
 */
export function sendResponse(
  target: ServerResponse,
  response: Response | PromiseLike<Response>,
): Promise<void> {
  checkArgument("sendResponse()", "target", target, aServerResponse);
  return Promise.resolve(response)
    .catch(toErrorResponse)
    .then((result) => send(target, result))
    .catch((error: unknown) => {
      printToStderr(`Response failed: ${getErrorMessage(error)}`);
      target.destroy();
    });
}

async function send(target: ServerResponse, { status, headers, body }: Response): Promise<void> {
  const reader = body?.getReader();
  const cancel = (): void => void reader?.cancel().catch(ignore);
  // A timeout middleware may have responded in the meantime.
  if (target.headersSent || target.destroyed) return cancel();
  let resume = ignore;
  const stopWatching = finished(target, () => {
    cancel();
    resume();
  });
  // Compression middleware moves this listener to its own stream, where `once` cannot remove it.
  target.on("drain", () => resume());
  try {
    for (const [name, value] of headers) {
      if (name === "set-cookie") target.appendHeader(name, value);
      else if (name === "cache-control")
        target.setHeader(
          name,
          chooseCacheControl(value, status, `${target.getHeader(name) ?? ""}`),
        );
      else target.setHeader(name, value);
    }
    target.statusCode = status;
    if (reader !== undefined && target.req.method !== "HEAD") {
      // The first event of a stream may take long, and `EventSource` waits for the headers.
      if (headers.get("content-type") === "text/event-stream") target.flushHeaders();
      for (let read = await reader.read(); !read.done; read = await reader.read()) {
        if (target.write(read.value) || target.destroyed) continue;
        await new Promise<void>((resolve) => {
          resume = resolve;
        });
      }
    }
    target.end();
  } finally {
    stopWatching();
    cancel();
  }
}
