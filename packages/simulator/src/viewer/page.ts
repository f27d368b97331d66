import type { ClusterRunResult } from "../run/options.js";
import { describeSize } from "../run/options.js";
import type { RunRecord } from "../run/tracer.js";
import { canvasScript } from "./canvas-script.js";
import { controlsScript } from "./controls-script.js";
import { buildLanes } from "./lanes.js";
import { style } from "./style.js";

/**
 * Renders a self-contained HTML trace viewer. It shows a lane for each node with roles, terms,
 * messages, faults and commits, along with the client calls and the violation. Supports zooming,
 * filtering and stepping.
 */
export function renderPage(result: ClusterRunResult, records: readonly RunRecord[]): string {
  const { seed, profile, failure } = result;
  const title = `seed ${seed} of ${profile}: ${describeSize(result)}`;
  const [verdict = "", ...reasons] = (failure?.message ?? "all checks passed").split("\n");
  const why =
    reasons.length === 0
      ? ""
      : `<details id="why" open><summary>details</summary><pre>${escapeHtml(reasons.join("\n"))}</pre></details>`;
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escapeHtml(title)}</title>
<style>${style}</style>
</head>
<body>
<header>
<h1>${escapeHtml(title)}</h1>
<p id="verdict"${failure === null ? "" : ' class="bad"'}>${escapeHtml(verdict)}</p>
</header>
<div id="controls">
<button id="back" title="previous event">←</button><button id="forth" title="next event">→</button>
<button id="all">whole run</button><button id="culprit">violation</button>
<input id="filter" type="search" placeholder="filter: n2, commit, fault:power…" aria-label="filter">
<span id="keys">wheel, + −: zoom · drag: pan · click: select · ← →: step · a: whole run · v: violation</span>
<span id="groups"></span>
</div>
<main>
<div id="lanes"><canvas></canvas></div>
<aside id="side">${why}<ol id="list"></ol><details><summary>plan and counts</summary><pre>${escapeHtml(JSON.stringify(result, null, 1))}</pre></details></aside>
</main>
<script type="application/json" id="data">${escapeJson({ lanes: buildLanes(records) })}</script>
<script>"use strict";${canvasScript}${controlsScript}</script>
</body>
</html>
`;
}

const entities: Readonly<Record<string, string>> = {
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
  '"': "&quot;",
};

const escapeHtml = (text: string): string =>
  text.replace(/[&<>"]/g, (character) => entities[character] ?? character);

/** Escapes `<`, so that the JSON cannot close its script element. */
const escapeJson = (value: unknown): string => JSON.stringify(value).replace(/</g, "\\u003c");
