import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describeFailure, run } from "../shared/run.ts";
import type { Example } from "./example.ts";

/**
 * Runs an example in its directory. Returns why it failed, or null if it passed.
 * @param flags - Options for Node.js.
 */
export async function runExample(
  example: Example,
  timeoutMs: number,
  flags: readonly string[] = [],
): Promise<string | null> {
  const { directory, expectedOutput } = example;
  const [command, args] = prepareCommand(example, timeoutMs, flags);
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

function prepareCommand(
  example: Example,
  timeoutMs: number,
  flags: readonly string[],
): [command: string, args: string[]] {
  if (!/from "vitest"/.test(example.block.source))
    return [process.execPath, [...flags, example.file]];
  const config = { cacheDir: ".vite", test: { include: [example.file], testTimeout: timeoutMs } };
  const configFile = join(example.directory, "docs-check.config.js");
  writeFileSync(configFile, `export default ${JSON.stringify(config)};`);
  return ["vitest", ["run", "--config", configFile, "--configLoader", "native"]];
}
