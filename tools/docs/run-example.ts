import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describeFailure, run } from "../shared/run.ts";
import { compileExample, type Example } from "./example.ts";

/** Runs an example in its directory. Returns why it failed, or null if it passed. */
export async function runExample(example: Example, timeoutMs: number): Promise<string | null> {
  const { directory, expectedOutput } = example;
  const [command, args] = prepareCommand(example, timeoutMs);
  const result = await run(command, args, {
    timeoutMs,
    cwd: directory,
    // Loading extra CA certificates adds 100 ms to each start of Node.js.
    env: { HOME: directory, USERPROFILE: directory, NODE_EXTRA_CA_CERTS: "" },
  });
  const failure = describeFailure(result);
  if (failure !== null) return `The block failed: ${failure}.\n${result.output}`;
  if (expectedOutput === undefined || result.stdout.trimEnd() === expectedOutput.trimEnd())
    return null;
  return `The block printed:\n${result.stdout}\nbut its output block says:\n${expectedOutput}`;
}

function prepareCommand(example: Example, timeoutMs: number): [command: string, args: string[]] {
  if (!/from "vitest"/.test(example.block.source))
    return [process.execPath, [compileExample(example)]];
  const config = { cacheDir: ".vite", test: { include: [example.file], testTimeout: timeoutMs } };
  const configFile = join(example.directory, "docs-check.config.js");
  writeFileSync(configFile, `export default ${JSON.stringify(config)};`);
  return ["vitest", ["run", "--config", configFile, "--configLoader", "native"]];
}
