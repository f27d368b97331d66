import { type ChildProcess, execFileSync, type StdioOptions } from "node:child_process";
import { delimiter, join } from "node:path";
import { spawn } from "cross-spawn";
import { repositoryRoot } from "./root.ts";

/** The result of a command. `code` is null if the command was killed or could not start. */
export interface RunResult {
  readonly code: number | null;
  readonly signal: string | null;
  /** stdout and stderr, interleaved. Empty unless the output was captured. */
  readonly output: string;
  /** stdout alone. Empty unless the output was captured. */
  readonly stdout: string;
  readonly elapsedMs: number;
  readonly timedOut: boolean;
}

/** Options for {@link run}. */
export interface RunOptions {
  /**
   * `capture`, the default, collects the output. `stderr` forwards both streams to this process's
   * stderr.
   */
  readonly output?: "capture" | "stderr";
  /** After this time the command's process group receives SIGTERM, and later SIGKILL. */
  readonly timeoutMs: number;
  readonly cwd?: string;
  /** Variables to add to the environment. */
  readonly env?: NodeJS.ProcessEnv;
}

/**
 * Returns an environment that has the programs of tools/package.json on its PATH, and that
 * disables telemetry, update checks and colors.
 */
export function createToolEnvironment(): NodeJS.ProcessEnv {
  const environment: NodeJS.ProcessEnv = {
    ...process.env,
    PATH: [join(repositoryRoot, "node_modules", ".bin"), process.env.PATH].join(delimiter),
    DO_NOT_TRACK: "1",
    TURBO_TELEMETRY_DISABLED: "1",
    TURBO_NO_UPDATE_NOTIFIER: "1",
    NO_UPDATE_NOTIFIER: "1",
    NO_COLOR: "1",
  };
  delete environment.FORCE_COLOR;
  return environment;
}

/** Returns the command line that runs a TypeScript file of this repository. */
export function scriptCommand(path: string, ...args: string[]): [command: string, args: string[]] {
  return [process.execPath, [join(repositoryRoot, path), ...args]];
}

/** The delay between SIGTERM and SIGKILL. */
const graceMs = 5_000;
const hasProcessGroups = process.platform !== "win32";
const live = new Set<ChildProcess>();
let watching = false;
let stopping = false;

function signalTree(child: ChildProcess, signal: NodeJS.Signals): void {
  if (child.pid === undefined) return;
  try {
    if (hasProcessGroups) process.kill(-child.pid, signal);
    else execFileSync("taskkill", ["/pid", String(child.pid), "/t", "/f"], { stdio: "ignore" });
  } catch {
    child.kill(signal);
  }
}

/** Forwards SIGINT and SIGTERM to the commands, which run in their own process groups. */
function watchSignals(): void {
  if (watching) return;
  watching = true;
  const stop = (exitCode: number) => () => {
    stopping = true;
    for (const child of live) signalTree(child, "SIGTERM");
    const end = () => {
      for (const child of live) signalTree(child, "SIGKILL");
      process.exit(exitCode);
    };
    setTimeout(end, graceMs).unref();
    const wait = setInterval(() => {
      if (live.size > 0) return;
      clearInterval(wait);
      end();
    }, 20);
  };
  process.once("SIGINT", stop(130));
  process.once("SIGTERM", stop(143));
}

/**
 * Runs a command to completion. Never rejects: if the command cannot start, `code` is null and
 * `output` contains the error.
 */
export function run(
  command: string,
  args: readonly string[],
  options: RunOptions,
): Promise<RunResult> {
  watchSignals();
  // This process is about to exit after a signal, so start no new command.
  if (stopping) return new Promise(() => undefined);
  const started = performance.now();
  const stdio: StdioOptions =
    options.output === "stderr" ? ["ignore", 2, 2] : ["ignore", "pipe", "pipe"];
  const child = spawn(command, args, {
    cwd: options.cwd ?? repositoryRoot,
    env: { ...createToolEnvironment(), ...options.env },
    stdio,
    detached: hasProcessGroups,
  });
  live.add(child);
  const chunks: Buffer[] = [];
  const stdoutChunks: Buffer[] = [];
  child.stdout?.on("data", (chunk: Buffer) => {
    chunks.push(chunk);
    stdoutChunks.push(chunk);
  });
  child.stderr?.on("data", (chunk: Buffer) => chunks.push(chunk));
  return new Promise((resolve) => {
    let timedOut = false;
    const finish = (code: number | null, signal: string | null, note: string) => {
      for (const timer of timers) clearTimeout(timer);
      live.delete(child);
      resolve({
        code,
        signal,
        output: Buffer.concat(chunks).toString("utf8") + note,
        stdout: Buffer.concat(stdoutChunks).toString("utf8"),
        elapsedMs: performance.now() - started,
        timedOut,
      });
    };
    const timers = [
      setTimeout(() => {
        timedOut = true;
        signalTree(child, "SIGTERM");
      }, options.timeoutMs),
      setTimeout(() => signalTree(child, "SIGKILL"), options.timeoutMs + graceMs),
      // A process that left the group could keep the pipes open indefinitely.
      setTimeout(() => finish(null, "SIGKILL", ""), options.timeoutMs + 2 * graceMs),
    ];
    child.once("error", (error) => finish(null, null, `cannot run ${command}: ${error.message}\n`));
    child.once("close", (code, signal) => finish(code, signal, ""));
  });
}

/** Returns a short reason why a command failed, or null if it succeeded. */
export function describeFailure(result: RunResult): string | null {
  if (result.timedOut) return "timed out";
  if (result.signal !== null) return `was killed by ${result.signal}`;
  if (result.code === null) return "could not be started";
  return result.code === 0 ? null : `exit code ${result.code}`;
}

/** Where a command runs, and for how long at most. Default: five minutes. */
export type Context = Partial<Pick<RunOptions, "cwd" | "env" | "timeoutMs">>;

/** Runs a command that must succeed. Rejects with its output if it fails. */
export async function runChecked(
  context: Context,
  command: string,
  args: readonly string[],
): Promise<RunResult> {
  const result = await run(command, args, { timeoutMs: 300_000, ...context });
  const reason = describeFailure(result);
  if (reason === null) return result;
  throw new Error(`${[command, ...args].join(" ")}: ${reason}\n${result.output.trim()}`);
}

/** Like {@link runChecked}, but returns only the output. */
export async function runStep(
  context: Context,
  command: string,
  ...args: string[]
): Promise<string> {
  return (await runChecked(context, command, args)).output;
}
