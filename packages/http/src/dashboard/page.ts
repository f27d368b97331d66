import { createHash } from "node:crypto";
import { createReply, type Routes } from "../router.js";
import type { Monitor } from "./monitor.js";
import { script } from "./script.js";
import { style } from "./style.js";

const chart = (id: string, title: string, unit: string): string => `
<section class="chart" id="${id}">
  <h2>${title} <small>${unit}</small></h2>
  <div class="figure"></div>
  <svg role="img" aria-label="${title} over time"></svg>
</section>`;

/**
 * The page is constant. The script inserts all data as text nodes, so no data is parsed as HTML.
 */
const html = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Octopii</title>
<link rel="icon" href="data:,">
<style>${style}</style>
<header>
  <h1><span>Octopii</span> <b id="cluster"></b></h1>
  <span id="health" class="badge" role="status">Connecting</span>
  <span id="summary"></span>
</header>
<div id="offline" class="notice warn" role="alert" hidden></div>
<main>
  <div id="alarms"></div>
  <section>
    <h2>Members</h2>
    <div class="scroll"><table>
      <thead><tr>
        <th>Node<th>Role<th>Address<th class="number">Term<th class="number">Applied
        <th class="number">Lag<th>Disk<th>State
      </thead>
      <tbody id="members"></tbody>
    </table></div>
  </section>
  <div class="charts">
    ${chart("throughput", "Throughput", "log entries per second")}
    ${chart("latency", "Commit latency", "mean, in ms")}
    ${chart("lag", "Replication lag", "log entries")}
  </div>
  <section>
    <h2>Recent elections and alarms</h2>
    <ol id="events"></ol>
  </section>
</main>
<script>${script}</script>
</html>
`;

/** Creates the routes of the page and of the data that it polls. */
export function createDashboardRoutes(monitor: Monitor): Routes {
  const hash = (text: string) => `'sha256-${createHash("sha256").update(text).digest("base64")}'`;
  const policy = [
    "default-src 'none'",
    `script-src ${hash(script)}`,
    `style-src ${hash(style)}`,
    "connect-src 'self'",
    "img-src data:",
    "base-uri 'none'",
    "frame-ancestors 'self'",
  ];
  const page = createReply(200, html, {
    "content-type": "text/html; charset=utf-8",
    "content-security-policy": policy.join("; "),
  });
  return {
    "/": () => page,
    "/dashboard.json": async () =>
      createReply(200, JSON.stringify(await monitor.read()), {
        "content-type": "application/json",
      }),
  };
}
