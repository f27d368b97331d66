import { type ClusterRunResult, describeSize } from "../run/options.ts";
import type { RunRecord } from "../run/tracer.ts";
import { canvasScript } from "./canvas-script.ts";
import { controlsScript } from "./controls-script.ts";
import { buildLanes } from "./lanes.ts";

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

/** The page's stylesheet. Follows the system's light or dark theme. */
const style: string = `
:root { color-scheme: light dark; --ground: #fff; --ink: #1b1f24; --faint: #8b949e; --line: #d8dee4; --band: #f3f5f7;
  --leader: #1a7f37; --candidate: #bf8700; --follower: #54718f; --bad: #cf222e; --message: #8250df; --fault: #bc4c00; --append: #0969da; --snapshot: #bf3989; --request: #0a7f86; }
@media (prefers-color-scheme: dark) { :root { --ground: #0d1117; --ink: #e6edf3; --faint: #7d8590; --line: #30363d; --band: #161b22;
  --leader: #3fb950; --candidate: #d29922; --follower: #6e8fb3; --bad: #f85149; --message: #a371f7; --fault: #db6d28; --append: #58a6ff; --snapshot: #f778ba; --request: #39c5cf; } }
* { box-sizing: border-box; }
body { margin: 0; font: 13px/1.45 system-ui, sans-serif; background: var(--ground); color: var(--ink); display: flex; flex-direction: column; height: 100vh; }
header { padding: 10px 16px; border-bottom: 1px solid var(--line); }
h1 { font-size: 15px; margin: 0 0 2px; }
#verdict { margin: 0; white-space: pre-wrap; max-height: 7em; overflow: auto; }
#verdict.bad { color: var(--bad); font-weight: 600; }
#controls { display: flex; gap: 6px 8px; flex-wrap: wrap; align-items: center; padding: 6px 16px; border-bottom: 1px solid var(--line); }
#groups { flex-basis: 100%; display: flex; flex-wrap: wrap; gap: 4px 6px; }
#groups label { display: inline-flex; gap: 4px; align-items: center; padding: 1px 7px; border: 1px solid var(--line); border-radius: 6px;
  background: var(--band); font-size: 12px; cursor: pointer; }
#groups input { margin: 0; }
#controls input[type="search"] { width: 19em; }
button, input, select { font: inherit; }
main { flex: 1; min-height: 0; display: grid; grid-template-columns: minmax(0, 1fr) min(36em, 40%); grid-template-rows: minmax(0, 1fr); }
#lanes { position: relative; overflow: hidden; cursor: grab; }
canvas { display: block; width: 100%; height: 100%; }
#side { border-left: 1px solid var(--line); display: flex; flex-direction: column; min-height: 0; }
#list { flex: 1; overflow: auto; margin: 0; padding: 0; list-style: none; font: 11.5px/1.5 ui-monospace, monospace; }
#list li { padding: 1px 8px; border-left: 3px solid; display: grid; grid-template-columns: 5.6em 5em 1fr; gap: 6px; cursor: pointer; overflow-wrap: anywhere; }
#list li:hover { background: var(--band); }
#list li.now { background: color-mix(in srgb, var(--message) 25%, transparent); }
#list li.bad { color: var(--bad); font-weight: 600; }
#list time { color: var(--faint); text-align: right; }
#list:empty::before { content: "No matching events in view. Press ← or → to find one."; display: block; padding: 10px; color: var(--faint); }
#why { border-top: 0; border-bottom: 1px solid var(--line); max-height: 30%; background: var(--band); }
#why a { color: var(--append); text-decoration: underline; cursor: pointer; }
#keys { color: var(--faint); }
details { padding: 4px 10px; border-top: 1px solid var(--line); max-height: 40%; overflow: auto; }
pre { margin: 0; font: 11px/1.4 ui-monospace, monospace; white-space: pre-wrap; }
`;
