/** `pnpm build`: incrementally builds JavaScript with tsup and type declarations with tsc. */
import { join } from "node:path";
import { parseCommandLine } from "../shared/command-line.ts";
import { repositoryRoot } from "../shared/root.ts";
import { run } from "../shared/run.ts";
import { listPackages } from "../shared/workspace.ts";
import { buildJavaScript } from "./build-javascript.ts";

const { values } = parseCommandLine(
  `Usage: pnpm build [--js]

Builds the packages that changed since the last build.

  --js   skip the type declarations, which are not needed to run the code

The exit code is 0 if the build succeeded.`,
  { js: { type: "boolean" } },
);

async function buildDeclarations(): Promise<void> {
  console.error("Building the type declarations");
  const compiler = join(repositoryRoot, "node_modules/typescript-native/bin/tsc");
  const projects = listPackages(repositoryRoot).map(({ directory }) => directory);
  const args = [compiler, "-b", "--pretty", "false", ...projects];
  const { code } = await run(process.execPath, args, { output: "stderr", timeoutMs: 10 * 60_000 });
  if (code !== 0) process.exit(1);
}

await Promise.all([buildJavaScript(), values.js === true || buildDeclarations()]);
console.error("The build is up to date");
