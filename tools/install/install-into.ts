/** `pnpm install-into`: makes this checkout's packages usable in another project. */

import { exitWithUsageError, parseCommandLine } from "../shared/command-line.ts";
import { installPackages, reportErrors, resolveProject } from "./install-packages.ts";

const { values, positionals } = parseCommandLine(
  `Usage: pnpm install-into DIR [PACKAGE...] [--dev] [--pnpm | --yarn]

Builds the packages, copies them to DIR/vendor/octopii, adds them to DIR/package.json and installs
the project's dependencies. Run it again to update them. DIR is created if it does not exist.

  PACKAGE   a name such as core, walrus, rpc or cli (default: core, in a project without any)
  --dev     add the packages to devDependencies
  --pnpm    install with pnpm (default: the package manager that the project uses, otherwise npm)
  --yarn    install with Yarn`,
  { dev: { type: "boolean" }, pnpm: { type: "boolean" }, yarn: { type: "boolean" } },
  true,
);

const [path, ...names] = positionals;
if (path === undefined) exitWithUsageError("DIR is missing. Example: pnpm install-into ../my-app");
const managers = (["pnpm", "yarn"] as const).filter((name) => values[name] === true);
if (managers.length > 1) exitWithUsageError("Pass either --pnpm or --yarn, not both.");

reportErrors(() => {
  const project = resolveProject(path, managers[0]);
  const field = values.dev === true ? "devDependencies" : "dependencies";
  const installed = installPackages(project, { [field]: names });
  console.log(`\nInstalled in ${project.directory}: ${installed.join(", ")}`);
  console.log("Commit vendor/octopii together with package.json.");
});
