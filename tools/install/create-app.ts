/** `pnpm create-app`: creates and installs a copy of an example. */

import { exitWithUsageError, parseCommandLine } from "../shared/command-line.ts";
import { copyStarter, type Template, templates } from "./copy-starter.ts";
import { installPackages, reportErrors, resolveProject } from "./install-packages.ts";

const { values, positionals } = parseCommandLine(
  `Usage: pnpm create-app DIR [--template NAME] [--pnpm]

Creates a project and installs its dependencies. DIR must be empty or missing.

  --template core      a licence server with its own state machine (the default)
  --template starter   a store, an HTTP API, a simulation test and three nodes
  --template nextjs    a Next.js application with a sign-in, a live list, a job and unit tests
  --pnpm               install with pnpm instead of npm`,
  { template: { type: "string", default: "core" }, pnpm: { type: "boolean" } },
  true,
);

const [path] = positionals;
if (path === undefined || positionals.length > 1)
  exitWithUsageError("Expected one directory. Example: pnpm create-app ../my-app");
const template = values.template as Template;
if (!Object.hasOwn(templates, template))
  exitWithUsageError(
    `There is no template "${template}". Choose from: ${Object.keys(templates).join(", ")}.`,
  );

reportErrors(() => {
  const project = resolveProject(path, values.pnpm === true ? "pnpm" : undefined);
  installPackages(project, copyStarter(project, template));
  const { descriptions } = templates[template];
  console.log(`
Created ${project.directory}. Next:

  cd ${/^[\w./\\:-]+$/.test(path) ? path : `"${path}"`}
  ${project.manager} run dev   # ${descriptions.dev}
  ${project.manager} test      # ${descriptions.test}`);
});
