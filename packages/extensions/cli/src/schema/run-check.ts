import { spawn } from "node:child_process";
import { once } from "node:events";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import { isObject } from "@octopii/common";
import type { SchemaCheck, SchemaCheckOptions } from "@octopii/store/admin";
import { withTemporaryDirectory } from "../data/replace-file.ts";
import { resolveLoaderArguments } from "../dev/app.ts";
import { failedError } from "../errors.ts";

/** How long the output of the checking process is read after it has exited. */
const drainMs = 1_000;

/** What to check. */
export interface CheckTarget {
  /** The path of the module that exports the definition. */
  readonly module: string;
  /** Default: the only export that is a store's definition. */
  readonly exportName?: string | undefined;
  readonly limits?: Omit<SchemaCheckOptions, "engine">;
  /** The path of a backup, or a function that writes one to a temporary path. */
  readonly backup: string | ((path: string) => Promise<unknown>);
}

/** The message to the checking process. `directory` is for its temporary files. */
export type CheckRequest = CheckTarget & { readonly backup: string; readonly directory: string };
export type CheckResponse = { readonly result: SchemaCheck } | { readonly error: string };

/**
 * Checks a definition in a child process, and removes the temporary backup and copy afterwards.
 * @param onOutput - Receives each line that the application's code prints.
 */
export function runCheck(
  target: CheckTarget,
  signal: AbortSignal,
  onOutput: (line: string) => void,
): Promise<SchemaCheck> {
  const module = resolve(target.module);
  const loader = resolveLoaderArguments(module, "Name the module that calls defineStore().");
  // The URL is relative to the bundle that contains this file.
  const args = [...loader, fileURLToPath(new URL("./schema/check-process.js", import.meta.url))];
  return withTemporaryDirectory("check", signal, async (directory) => {
    const backup = typeof target.backup === "string" ? target.backup : join(directory, "backup");
    if (typeof target.backup !== "string") await target.backup(backup);
    // Use SIGKILL, because the application may handle SIGTERM.
    const child = spawn(process.execPath, args, {
      stdio: ["ignore", "pipe", "pipe", "ipc"],
      signal,
      killSignal: "SIGKILL",
    });
    for (const input of [child.stdout, child.stderr] as Readable[]) {
      createInterface({ input }).on("line", onOutput);
      // A process that the application has started can keep the pipe open.
      child.once("exit", () => setTimeout(() => input.destroy(), drainMs).unref());
    }
    let response: CheckResponse | undefined;
    child.on("message", (message: CheckResponse) => {
      // Ignore the application's own messages, such as "ready" for a process manager.
      const isResponse = isObject(message) && ("result" in message || "error" in message);
      if (!isResponse) return;
      response = message;
      child.kill("SIGKILL");
    });
    // A failed send means that the process has ended, which is reported below.
    child.send({ ...target, module, backup, directory }, () => undefined);
    const [code, signalName] = await once(child, "close");
    if (response !== undefined && "result" in response) return response.result;
    throw failedError(
      response?.error ??
        `The process that loads ${module} ended with ${signalName ?? `exit code ${code}`}. If it ran out of memory, install @octopii/store-lmdb in the project.`,
    );
  });
}
