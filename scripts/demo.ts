/** `pnpm demo`: shows a leader failover with real processes and files. */
import { writeFileSync } from "node:fs";
import { buildJavaScript } from "./lib/build-javascript.js";
import { parseCommandLine } from "./lib/command-line.js";
import { repositoryRoot } from "./lib/root.js";

const { values } = parseCommandLine(
  `Usage: pnpm demo [--json FILE]

Stores every file that git tracks in this repository in a replicated key-value store, and kills the
leader halfway through.

Three node processes run on free local ports, with QUIC, mutual TLS and logs in a temporary
directory. After the leader receives SIGKILL, writes continue on the new leader. The killed node
restarts and catches up. Every file is then compared byte for byte on all three nodes, and the
directory is removed.

  --json FILE   also write the result to FILE

The last line gives the number of files and bytes, the time without a leader (from the kill until
the first write started after it is acknowledged), and the number of lost files. The exit code is
0 if every node has every file, 1 if not, and 2 for invalid arguments.`,
  { json: { type: "string" } },
);

buildJavaScript();
const { runDemo } = await import("./demo/run-demo.js");
const outcome = await runDemo(repositoryRoot);
if (typeof values.json === "string")
  writeFileSync(values.json, `${JSON.stringify(outcome.json, null, 2)}\n`);
process.stdout.write(`${outcome.summary}\n`);
process.exitCode = outcome.exitCode;
