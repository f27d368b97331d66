import { spawn } from "node:child_process";
import { constants } from "node:os";
import type { Io } from "./command.js";

/** Options of {@link runGuarded}. */
export interface GuardOptions {
  readonly env: Io["env"];
  /** Terminates the command with SIGTERM, and with SIGKILL `killAfterMs` later. */
  readonly signal: AbortSignal;
  readonly killAfterMs: number;
}

const forwardedSignals = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT"] as const;
const hasProcessGroups = process.platform !== "win32";

/**
 * Runs a command with this process's standard streams, and forwards signals to it. The command has
 * its own process group, so signals also reach the processes that it starts.
 * @returns The exit code as a shell reports it: 128 plus the number of a fatal signal.
 * @throws The system error if the command cannot be started.
 */
export async function runGuarded(
  [file = "", ...args]: readonly string[],
  { env, signal, killAfterMs }: GuardOptions,
): Promise<number> {
  signal.throwIfAborted();
  const child = spawn(file, args, { env, stdio: "inherit", detached: hasProcessGroups });
  const send = (name: NodeJS.Signals): void => {
    try {
      if (hasProcessGroups && child.pid !== undefined) process.kill(-child.pid, name);
      else child.kill(name);
    } catch {
      // The group has no processes left.
    }
  };
  let killTimer: NodeJS.Timeout | undefined;
  const terminate = (): void => {
    send("SIGTERM");
    killTimer = setTimeout(send, killAfterMs, "SIGKILL");
  };
  signal.addEventListener("abort", terminate);
  for (const name of forwardedSignals) process.on(name, send);
  try {
    return await new Promise<number>((resolve, reject) => {
      child.once("error", reject);
      child.once("exit", (code, name) =>
        resolve(code ?? 128 + constants.signals[name ?? "SIGKILL"]),
      );
    });
  } finally {
    clearTimeout(killTimer);
    signal.removeEventListener("abort", terminate);
    for (const name of forwardedSignals) process.off(name, send);
    // The command's children may have ignored SIGTERM.
    if (signal.aborted) send("SIGKILL");
  }
}
