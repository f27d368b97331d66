/** `pnpm release:check`: publishes the packages to a local registry and uses each of them. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { exitWithUsageError, parseCommandLine } from "../shared/command-line.ts";
import { createScratch } from "../shared/files.ts";
import { repositoryRoot } from "../shared/root.ts";
import { formatSeconds } from "../shared/tally.ts";
import { listPublicPackages } from "../shared/workspace.ts";
import { publishCopy, startRegistry } from "./registry.ts";
import { installTools, nodeVersions } from "./tools.ts";
import { usePackage, yarnFolders } from "./use-package.ts";

const { values, positionals } = parseCommandLine(
  `Usage: pnpm release:check [--keep] [PACKAGE...]

Runs release:version and release:publish in a temporary copy, against a Verdaccio on 127.0.0.1.
Installs each package into empty projects with npm and pnpm, without install scripts, and checks:

  - the exact versions of other @octopii packages, "repository", and the README's links
  - import and require of every entry point, on Node.js ${nodeVersions.join(", ")}
  - the first example of the README, on the same versions
  - esbuild bundles of the entry points (CommonJS) and of the example (ES module)
  - the declarations and the example under strict TypeScript, without skipLibCheck
  - the example under Yarn 4 with Plug'n'Play, for ${yarnFolders.join(", ")}

Prints the installed size of each package with its dependencies. Needs Linux or macOS, and reads
third-party packages from your npm registry. Publishes nothing there.

  PACKAGE  a package's folder name, such as walrus. Default: every published package
  --keep   keep the temporary directory with the projects

The exit code is 0 if every package passed.`,
  { keep: { type: "boolean" } },
  true,
);

const published = listPublicPackages(repositoryRoot);
const folders = published.map(({ folder }) => folder);
for (const name of positionals)
  if (!folders.includes(name))
    exitWithUsageError(`Unknown package "${name}". Choose from ${folders.join(", ")}.`);
const queue = published.filter(
  ({ folder }) => positionals.length === 0 || positionals.includes(folder),
);
const total = queue.length;

const directory =
  values.keep === true ? mkdtempSync(join(tmpdir(), "octopii-release-")) : createScratch("release");
if (values.keep === true) console.error(`Keeping ${directory}`);

function finish(passed: boolean, detail: string): never {
  const verdict = passed ? "passed" : "failed";
  console.log(`Release check ${verdict} in ${formatSeconds(performance.now())}: ${detail}`);
  process.exit(passed ? 0 : 1);
}

async function prepare(): Promise<{ env: NodeJS.ProcessEnv; version: string }> {
  await installTools();
  console.error("Versioning, building and publishing a copy");
  const registry = await startRegistry(directory);
  const version = await publishCopy(registry, join(directory, "repository"));
  console.error(`Published version ${version} to ${registry.url}`);
  return { env: registry.env, version };
}

const { env, version } = await prepare().catch((error: unknown) => {
  console.error(error);
  return finish(false, "the packages could not be published");
});

const failed: string[] = [];
async function work(): Promise<void> {
  for (let pkg = queue.shift(); pkg !== undefined; pkg = queue.shift()) {
    const name = pkg.manifest.name.padEnd(24);
    try {
      const { bytes, packages } = await usePackage(pkg, join(directory, pkg.folder), env);
      const size = (bytes / 1e6).toFixed(1).padStart(5);
      console.log(`ok      ${name} ${size} MB installed, packages: ${packages}`);
    } catch (error) {
      failed.push(pkg.folder);
      console.log(`FAILED  ${name} ${error instanceof Error ? error.message : String(error)}`);
    }
  }
}
await Promise.all([work(), work()]);

const summary = `${total - failed.length} of ${total} packages work at version ${version}`;
finish(failed.length === 0, failed.length === 0 ? summary : `${summary}; see ${failed.join(", ")}`);
