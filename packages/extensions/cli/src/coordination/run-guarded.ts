import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import type { Io } from "../terminal/output.ts";

/** Options of {@link runGuarded}. */
export interface GuardOptions {
  readonly env: Io["env"];
  /** Terminates the command with SIGTERM, and with SIGKILL `killAfterMs` later. */
  readonly signal: AbortSignal;
  readonly killAfterMs: number;
}

const hasProcessGroups = process.platform !== "win32";
const stopSignals: readonly NodeJS.Signals[] = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT"];
const forwardedSignals: readonly NodeJS.Signals[] = hasProcessGroups
  ? [...stopSignals, "SIGUSR1", "SIGUSR2", "SIGWINCH"]
  : stopSignals;
const pollIntervalMs = 20;

/**
 * Runs a command with this process's standard streams, and forwards signals to it. The command has
 * its own process group, so signals also reach the processes that it starts. After a signal to
 * stop, those that outlive the command get `killAfterMs` to exit before this function returns.
 * @returns The exit code as a shell reports it: 128 plus the number of a fatal signal.
 * @throws The system error if the command cannot be started.
 */
export async function runGuarded(
  [file = "", ...args]: readonly string[],
  { env, signal, killAfterMs }: GuardOptions,
): Promise<number> {
  signal.throwIfAborted();
  let isStopping = false;
  let killTimer: NodeJS.Timeout | undefined;
  /**
   * Signals the command's process group. Returns false if it is empty; signal 0 only tests that.
   */
  const send = (name: NodeJS.Signals | 0): boolean => {
    isStopping ||= name !== 0 && stopSignals.includes(name);
    try {
      if (hasProcessGroups && child.pid !== undefined) return process.kill(-child.pid, name);
      return child.kill(name);
    } catch {
      return false;
    }
  };
  const terminate = (): void => {
    send("SIGTERM");
    killTimer = setTimeout(send, killAfterMs, "SIGKILL");
  };
  // Ignore Ctrl-Z. It would suspend only this process, so the lock would expire while the command
  // kept running.
  const ignore = (): void => undefined;
  const watchdog = startWatchdog(killAfterMs);
  signal.addEventListener("abort", terminate);
  for (const name of forwardedSignals) process.on(name, send);
  process.on("SIGTSTP", ignore);
  let child: ChildProcess;
  try {
    child = spawn(file, args, { env, stdio: "inherit", detached: hasProcessGroups });
    if (child.pid !== undefined) watchdog?.stdin?.write(`${child.pid}\n`);
    const [code, name] = (await once(child, "exit")) as [number | null, NodeJS.Signals];
    if (isStopping) {
      // Wait for the rest of the process group. If the command is a shell, it exits on the signal
      // immediately, while the program that it started may still be running.
      const deadline = performance.now() + killAfterMs;
      while (send(0) && performance.now() < deadline) await sleep(pollIntervalMs);
      send("SIGKILL");
    }
    return code ?? 128 + constants.signals[name];
  } finally {
    watchdog?.kill("SIGKILL");
    clearTimeout(killTimer);
    signal.removeEventListener("abort", terminate);
    for (const name of forwardedSignals) process.off(name, send);
    process.off("SIGTSTP", ignore);
  }
}

/**
 * Starts a shell that reads the id of a process group from stdin, and terminates the group when
 * stdin closes. That happens if this process is killed or crashes.
 */
function startWatchdog(killAfterMs: number): ChildProcess | undefined {
  if (!hasProcessGroups) return undefined;
  const script = `read group || exit; read end; kill -s TERM -- -$group || exit; sleep ${Math.ceil(killAfterMs / 1_000)}; kill -s KILL -- -$group`;
  const watchdog = spawn("/bin/sh", ["-c", script], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  // Ignore errors: without /bin/sh, as in a minimal container, the command runs without a watchdog.
  for (const emitter of [watchdog, watchdog.stdin]) emitter?.on("error", () => undefined);
  return watchdog;
}
