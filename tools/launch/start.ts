/** `pnpm start`: builds the packages and runs the demonstration of examples/shop on three nodes. */
import { buildJavaScript } from "../build/build-javascript.ts";
import { watchLaunchers } from "./launchers.ts";

await buildJavaScript("@octopii/cli");
// Run in this process, so that only one process handles the terminal and its signals.
const { run } = await import("../../packages/extensions/cli/dist/index.js");
const { stdin, stdout, stderr } = process;
const env = { ...process.env, OCTOPII_COMMAND: "npx -y pnpm octopii" };
// pnpm forwards the `--` in `pnpm start -- --option`.
const options = process.argv.slice(process.argv[2] === "--" ? 3 : 2);
const stopWatching = watchLaunchers();
const shop = ["--app=examples/shop/src/server.ts", "--intercept=examples/shop/demo/intercept.ts"];
process.exitCode = await run(["dev", ...shop, ...options], { stdin, stdout, stderr, env });
stopWatching();
