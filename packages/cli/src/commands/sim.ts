import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { admitLogLine } from "@octopii/system";
import type { Command } from "commander";
import type { CommandContext, Io } from "../command.js";
import { limitBlockedOutput } from "../output.js";

const require = createRequire(import.meta.url);

/**
 * A terminal or supervisor may send these to this process only, so the child needs them forwarded.
 */
const forwardedSignals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/**
 * Delegates to the simulator's executable, which parses its own options, runs seeds on worker
 * threads and repeats some in child processes with other flags.
 */
export function addSimCommand(program: Command, context: CommandContext): void {
  program
    .command("sim [args...]")
    .description("Run simulated clusters under faults and check invariants")
    .helpOption(false)
    .allowUnknownOption()
    .action(async (args: string[]) => {
      context.exitCode = await runProgram(resolveSimulator(), args, context.io);
    });
}

function resolveSimulator(): string {
  const manifestPath = require.resolve("@octopii/simulator/package.json");
  const { bin } = JSON.parse(readFileSync(manifestPath, "utf8")) as {
    readonly bin: { readonly "octopii-sim": string };
  };
  return join(dirname(manifestPath), bin["octopii-sim"]);
}

/**
 * Runs a script in a child process.
 * @returns Its exit code, or 1 if a signal terminated it.
 */
async function runProgram(
  file: string,
  args: readonly string[],
  { stdout, stderr, env }: Io,
): Promise<number> {
  const child = spawn(process.execPath, [file, ...args], {
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...env, OCTOPII_COMMAND: "octopii sim" },
  });
  child.stdout.pipe(stdout, { end: false });
  child.stderr.on("data", (chunk: Buffer) => admitLogLine(stderr) && stderr.write(chunk));
  // A failed write pauses the source, which would block the child once its buffer is full.
  stdout.once("error", () => child.stdout.resume());
  const forward = (signal: NodeJS.Signals): void => {
    limitBlockedOutput();
    child.kill(signal);
  };
  for (const signal of forwardedSignals) process.on(signal, forward);
  try {
    return await new Promise((resolve, reject) => {
      child.once("error", reject);
      child.once("close", (code) => resolve(code ?? 1));
    });
  } finally {
    for (const signal of forwardedSignals) process.off(signal, forward);
  }
}
