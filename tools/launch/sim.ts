/** `pnpm sim`: builds the simulator and runs it with the given arguments, including `--help`. */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { repositoryRoot } from "../shared/root.js";
import { describeFailure, run, toolPath } from "../shared/run.js";

const build = ["run", "build", "--filter=@octopii/simulator...", "--output-logs=errors-only"];
const built = await run(toolPath("turbo"), build, { output: "capture", timeoutMs: 10 * 60_000 });
if (describeFailure(built) !== null) {
  process.stderr.write(built.output);
  process.exit(1);
}
const program = join(repositoryRoot, "packages/simulator/dist/adapters/sim-program.js");
const env = { ...process.env, OCTOPII_COMMAND: "pnpm sim" };
const child = spawn(process.execPath, [program, ...process.argv.slice(2)], {
  stdio: "inherit",
  env,
});
child.once("exit", (code, signal) => process.exit(signal === null ? (code ?? 1) : 1));
