/** `pnpm sim`: builds the simulator and runs it with the given arguments, including `--help`. */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { buildJavaScript } from "../build/build-javascript.js";
import { repositoryRoot } from "../shared/root.js";

await buildJavaScript("@octopii/simulator");
const program = join(repositoryRoot, "packages/simulator/dist/adapters/sim-program.js");
const env = { ...process.env, OCTOPII_COMMAND: "pnpm sim" };
const child = spawn(process.execPath, [program, ...process.argv.slice(2)], {
  stdio: "inherit",
  env,
});
child.once("exit", (code, signal) => process.exit(signal === null ? (code ?? 1) : 1));
