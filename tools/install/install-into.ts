/** `pnpm install-into`: makes the unpublished packages usable in another project. */

import { exitWithUsageError, parseCommandLine } from "../shared/command-line.js";
import { installPackages, reportErrors, resolveProject } from "./install-packages.js";

const { values, positionals } = parseCommandLine(
  `Usage: pnpm install-into DIR [PACKAGE...] [--dev] [--pnpm]

Builds the packages, copies them to DIR/vendor/octopii, adds them to DIR/package.json and installs
the project's dependencies. Run it again to update them. DIR is created if it does not exist.

  PACKAGE   a name such as store, core, walrus or cli (default: store, in a project without any)
  --dev     add the packages to devDependencies
  --pnpm    install with pnpm (default: pnpm if the project uses it, otherwise npm)`,
  { dev: { type: "boolean" }, pnpm: { type: "boolean" } },
  true,
);

const [path, ...names] = positionals;
if (path === undefined) exitWithUsageError("DIR is missing. Example: pnpm install-into ../my-app");

reportErrors(() => {
  const project = resolveProject(path, values.pnpm === true);
  const field = values.dev === true ? "devDependencies" : "dependencies";
  const installed = installPackages(project, { [field]: names });
  console.log(`\nInstalled in ${project.directory}: ${installed.join(", ")}`);
  console.log("Commit vendor/octopii together with package.json.");
});
