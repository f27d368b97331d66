import { createServer } from "node:http";
import { json } from "node:stream/consumers";

/** The functions that a benchmark calls in a member's process. Inputs and results are JSON. */
export type Probes = Record<string, (input: never) => unknown>;

/** Answers `POST /NAME` on loopback. HTTP lets a peer in another language serve the same probes. */
export function serveProbes(port: number, probes: Probes): void {
  createServer((request, response) => {
    const probe = probes[request.url?.slice(1) ?? ""] as (input: unknown) => unknown;
    response.setHeader("connection", "close");
    json(request)
      .then(probe)
      .then(
        (result) => response.end(JSON.stringify(result ?? null)),
        (error: unknown) => response.writeHead(500).end(String(error)),
      );
  }).listen(port, "127.0.0.1");
  // Node.js writes no CPU profile if a signal ends the process.
  process.on("SIGTERM", () => process.exit());
}
