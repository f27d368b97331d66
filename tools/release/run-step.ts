import { describeFailure, type RunOptions, run } from "../shared/run.js";

/** Where a command runs. */
export type Context = Pick<RunOptions, "cwd" | "env">;

/** Runs a command and returns its output. Rejects with the output if the command fails. */
export async function runStep(
  context: Context,
  command: string,
  ...args: string[]
): Promise<string> {
  const result = await run(command, args, { ...context, output: "capture", timeoutMs: 300_000 });
  const reason = describeFailure(result);
  if (reason === null) return result.output;
  throw new Error(`${[command, ...args].join(" ")}: ${reason}\n${result.output.trim()}`);
}
