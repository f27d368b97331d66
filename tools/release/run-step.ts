import { describeFailure, type RunOptions, run } from "../shared/run.js";

/** Where a command runs, and for how long at most. Default: five minutes. */
export type Context = Partial<Pick<RunOptions, "cwd" | "env" | "timeoutMs">>;

/** Runs a command and returns its output. Rejects with the output if the command fails. */
export async function runStep(
  context: Context,
  command: string,
  ...args: string[]
): Promise<string> {
  const result = await run(command, args, { timeoutMs: 300_000, ...context, output: "capture" });
  const reason = describeFailure(result);
  if (reason === null) return result.output;
  throw new Error(`${[command, ...args].join(" ")}: ${reason}\n${result.output.trim()}`);
}
