/** `pnpm sim`: builds the simulator and runs it with the given arguments, including `--help`. */
import { spawn } from "node:child_process";
import { repositoryRoot } from "../shared/root.ts";
import { buildSimulator } from "../sim/build-simulator.ts";

const program = await buildSimulator(repositoryRoot, "sim");
const child = spawn(process.execPath, [program, ...process.argv.slice(2)], { stdio: "inherit" });
child.once("exit", (code, signal) => process.exit(signal === null ? (code ?? 1) : 1));
