/** `pnpm start`: builds the packages and runs `octopii dev`, a local three-node cluster. */
import { buildJavaScript } from "../build/build-javascript.js";
import { watchLaunchers } from "./launchers.js";

await buildJavaScript("@octopii/cli");
// Run in this process, so that only one process handles the terminal and its signals.
const { run } = await import("../../packages/cli/dist/index.js");
const { stdin, stdout, stderr, env } = process;
// pnpm forwards the `--` in `pnpm start -- --option`.
const options = process.argv.slice(process.argv[2] === "--" ? 3 : 2);
const stopWatching = watchLaunchers(() => process.kill(process.pid, "SIGTERM"));
process.exitCode = await run(["dev", ...options], { stdin, stdout, stderr, env });
stopWatching();
