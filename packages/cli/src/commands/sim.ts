import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import type { Command, Io } from "../command.js";

const require = createRequire(import.meta.url);

/** What a terminal, or a supervisor, may send to this process alone. */
const passedOn = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** The simulator's own program, with its own options: it runs seeds on threads, and repeats some in processes with other flags. */
export const simCommand: Command = {
  name: "sim",
  summary: "run simulated clusters under faults, and check every promise",
  run: (args, io) => runProgram(simulator(), args, io),
};

/** The simulator's program, as its package names it. */
function simulator(): string {
  const manifestPath = require.resolve("@octopii/simulator/package.json");
  const { bin } = JSON.parse(readFileSync(manifestPath, "utf8")) as {
    readonly bin: { readonly "octopii-sim": string };
  };
  return join(dirname(manifestPath), bin["octopii-sim"]);
}

/** Runs a program to its end, in our place. @returns its exit code; 1 if a signal ended it. */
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
  child.stderr.pipe(stderr, { end: false });
  const passOn = (signal: NodeJS.Signals): boolean => child.kill(signal);
  for (const signal of passedOn) process.on(signal, passOn);
  try {
    return await new Promise((resolve, reject) => {
      child.once("error", reject);
      child.once("close", (code) => resolve(code ?? 1));
    });
  } finally {
    for (const signal of passedOn) process.off(signal, passOn);
  }
}
