/** `pnpm octopii`: builds the packages and runs the CLI in the caller's directory. */
import { buildJavaScript } from "./lib/build-javascript.js";
import { watchLaunchers } from "./lib/launchers.js";
import { callerDirectory } from "./lib/root.js";

buildJavaScript();
process.chdir(callerDirectory);
// pnpm forwards the `--` in `pnpm octopii -- --option`.
if (process.argv[2] === "--") process.argv.splice(2, 1);
const stopWatching = watchLaunchers(() => process.kill(process.pid, "SIGTERM"));
await import(new URL("../packages/cli/dist/main.js", import.meta.url).href);
stopWatching();
