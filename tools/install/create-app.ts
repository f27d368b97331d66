/** `pnpm create-app`: creates and installs a copy of examples/starter. */

import { exitWithUsageError, parseCommandLine } from "../shared/command-line.js";
import { copyStarter } from "./copy-starter.js";
import { installPackages, reportErrors, resolveProject } from "./install-packages.js";

const { values, positionals } = parseCommandLine(
  `Usage: pnpm create-app DIR [--pnpm]

Creates a project with a store, an HTTP API, a simulation test and a three-node development script,
and installs its dependencies. DIR must be empty or missing.

  --pnpm   install with pnpm instead of npm`,
  { pnpm: { type: "boolean" } },
  true,
);

const [path] = positionals;
if (path === undefined || positionals.length > 1)
  exitWithUsageError("Expected one directory. Example: pnpm create-app ../my-app");

reportErrors(() => {
  const project = resolveProject(path, values.pnpm === true);
  installPackages(project, copyStarter(project));
  console.log(`
Created ${project.directory}. Next:

  cd ${/^[\w./\\:-]+$/.test(path) ? path : `"${path}"`}
  ${project.manager} run dev   # runs three nodes
  ${project.manager} test      # simulates them under faults`);
});
