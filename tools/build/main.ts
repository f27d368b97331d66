/** `pnpm build`: incrementally builds JavaScript with tsup and type declarations with tsc. */
import { join } from "node:path";
import { parseCommandLine } from "../shared/command-line.js";
import { repositoryRoot } from "../shared/root.js";
import { describeFailure, run, toolPath } from "../shared/run.js";
import { formatSeconds } from "../shared/tally.js";
import { listPackages } from "../shared/workspace.js";
import { prune } from "./prune.js";

const { values } = parseCommandLine(
  `Usage: pnpm build [--js]

Builds the packages that changed since the last build.

  --js   skip the type declarations, which are not needed to run the code

The exit code is 0 if the build succeeded.`,
  { js: { type: "boolean" } },
);

const timeoutMs = 10 * 60_000;
const packages = listPackages(repositoryRoot);
const folders = packages.map(({ directory }) => directory);
const jobs: Record<string, [command: string, args: string[]]> = {
  JavaScript: [toolPath("turbo"), ["run", "build", "--output-logs=errors-only"]],
  ...(values.js !== true && {
    declarations: [toolPath("tsc"), ["-b", "--pretty", "false", ...folders]],
  }),
};

const results = Object.entries(jobs).map(async ([name, [command, args]]) => {
  const result = await run(command, args, { output: "capture", timeoutMs: timeoutMs });
  const reason = describeFailure(result);
  console.error(
    `${reason === null ? "built" : "failed"} ${name} in ${formatSeconds(result.elapsedMs)}`,
  );
  if (reason !== null) console.error(`${result.output}${name}: ${reason}`);
  return reason === null;
});

if ((await Promise.all(results)).includes(false)) {
  process.exitCode = 1;
} else {
  for (const pkg of packages)
    for (const path of prune(pkg))
      console.error(`removed ${join("packages", pkg.folder, path)}: stale build output`);
}
