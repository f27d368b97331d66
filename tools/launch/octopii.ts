/** `pnpm octopii`: builds the packages and runs the CLI in the caller's directory. */
import { buildJavaScript } from "../build/build-javascript.ts";
import { callerDirectory } from "../shared/root.ts";
import { watchLaunchers } from "./launchers.ts";

await buildJavaScript("@octopii/cli");
process.chdir(callerDirectory);
// pnpm forwards the `--` in `pnpm octopii -- --option`.
if (process.argv[2] === "--") process.argv.splice(2, 1);
const stopWatching = watchLaunchers();
await import(new URL("../../packages/extensions/cli/dist/main.js", import.meta.url).href);
stopWatching();
