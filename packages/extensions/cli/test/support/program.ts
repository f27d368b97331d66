import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { afterAll } from "vitest";
import { repositoryRoot } from "../../../../../tools/shared/root.ts";
import { locatePackage } from "../../../../../tools/shared/workspace.ts";

/** The packages that the executable loads. Private packages are bundled into these. */
const parts = [
  "cli",
  "core",
  "http",
  "store",
  "coordination",
  "raft",
  "walrus",
  "rpc",
  "shipping-lane",
  "certificates",
  "transport-quic",
  "transport-tcp",
];

/** The built executable. Child processes run JavaScript, so these tests need a current build. */
export const program: string = join(locatePackage(repositoryRoot, "cli"), "dist/main.js");

/** Throws if the build is missing or older than the sources. */
export function checkBuild(): void {
  const stale = parts.filter((part) => !isBuilt(join(locatePackage(repositoryRoot, part), "dist")));
  if (stale.length === 0) return;
  throw new Error(
    `These tests run ${program}, but the build of ${stale.join(", ")} is missing or stale. Run "pnpm build --js" first.`,
  );
}

interface SourceMap {
  readonly sources: readonly string[];
  readonly sourcesContent: readonly string[];
}

/**
 * Compares the sources embedded in the source maps with those on disk. Ignores chunks that no entry
 * point imports, which are left over from earlier builds.
 */
function isBuilt(dist: string): boolean {
  const entries = ["index.js", "main.js"].filter((name) => existsSync(join(dist, name)));
  const reached = new Set(entries);
  for (const name of reached) {
    if (!existsSync(join(dist, name)) || !existsSync(join(dist, `${name}.map`))) return false;
    for (const [, chunk = ""] of readFileSync(join(dist, name), "utf8").matchAll(
      /(?:from |import\(?)"\.\/([^"]+)"/g,
    ))
      reached.add(join(dirname(name), chunk));
  }
  return reached.size > 0 && [...reached].every((name) => isCurrent(join(dist, `${name}.map`)));
}

function isCurrent(mapPath: string): boolean {
  const { sources, sourcesContent } = JSON.parse(readFileSync(mapPath, "utf8")) as SourceMap;
  return sources.every((source, i) => {
    const path = resolve(dirname(mapPath), source);
    if (!path.includes("/packages/") || path.includes("/node_modules/")) return true;
    return existsSync(path) && readFileSync(path, "utf8") === sourcesContent[i];
  });
}

/** The exit status and output of a process. */
export interface Ended {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Processes that a failed test left running are killed after the file's tests. */
const children: ChildProcess[] = [];
afterAll(() => {
  for (const child of children) child.kill("SIGKILL");
});

/** A running `octopii` process. */
export interface Run {
  readonly child: ChildProcess;
  /** The output so far. */
  readonly output: { stdout: string; stderr: string };
  readonly ended: Promise<Ended>;
  /** Waits until stdout or stderr matches. */
  seen(pattern: RegExp): Promise<void>;
}

/** Starts `octopii` in a new process. @param input - The complete stdin, or null for none. */
export function start(
  args: readonly string[],
  input: string | null = null,
  command: readonly string[] = [process.execPath, program],
): Run {
  const [file = "", ...rest] = [...command, ...args];
  const child = spawn(file, rest, {
    stdio: [input === null ? "ignore" : "pipe", "pipe", "pipe"],
    cwd: dirname(program),
  });
  children.push(child);
  const output = { stdout: "", stderr: "" };
  let look: () => void = () => undefined;
  child.stdout?.setEncoding("utf8").on("data", (text: string) => {
    output.stdout += text;
    look();
  });
  child.stderr?.setEncoding("utf8").on("data", (text: string) => {
    output.stderr += text;
    look();
  });
  child.stdin?.end(input ?? "");
  const ended = new Promise<Ended>((resolve, reject) => {
    child.once("error", reject);
    child.once("close", (code, signal) => resolve({ code, signal, ...output }));
  });
  const seen = (pattern: RegExp): Promise<void> =>
    new Promise((resolve, reject) => {
      look = () => {
        if (pattern.test(output.stdout) || pattern.test(output.stderr)) resolve();
      };
      look();
      ended.then(
        () =>
          reject(
            new Error(
              `The process exited without printing ${String(pattern)}:\n${output.stdout}${output.stderr}`,
            ),
          ),
        reject,
      );
    });
  return { child, output, ended, seen };
}

/** Runs `octopii` in a new process and waits for it to exit. */
export function octopii(...args: string[]): Promise<Ended> {
  return start(args).ended;
}

/** Whether a process exists. */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

/** Polls until the condition holds. */
export async function eventually(
  holds: () => boolean | Promise<boolean>,
  what: string,
  timeoutMs = 60_000,
): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  while (!(await holds())) {
    if (performance.now() > deadline)
      throw new Error(`Timed out after ${timeoutMs} ms waiting until ${what}`);
    await new Promise((next) => setTimeout(next, 20));
  }
}
