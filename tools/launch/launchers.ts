import { readFileSync } from "node:fs";

/** Matches the processes between the user and a script: npx starts pnpm, which starts a shell. */
const launcher = /(^|[\s/])(npm|npx|pnpm)(\s|$|[./])|^(\/bin\/)?sh -c /;
const shell = /^(\/bin\/)?sh -c /;
const maxDepth = 12;
const intervalMs = 1_000;

/**
 * Sends SIGTERM when a process that launched this one exits. Not all launchers forward signals, so
 * killing npx by its process id would otherwise leave this process running. Works on Linux only.
 * @returns a function that stops watching.
 */
export function watchLaunchers(): () => void {
  const chain = findLaunchers(process.pid);
  const timer = setInterval(() => {
    if (chain.every(({ pid, parent }) => readParentPid(pid) === parent)) return;
    clearInterval(timer);
    process.kill(process.pid, "SIGTERM");
  }, intervalMs);
  timer.unref();
  return () => clearInterval(timer);
}

interface Link {
  readonly pid: number;
  readonly parent: number;
}

/**
 * Returns the chain from `pid` up to its topmost launcher. The user's shell or supervisor above it
 * is excluded, because it may exit while we keep running.
 */
function findLaunchers(pid: number): Link[] {
  const links: Link[] = [];
  let watched = 0;
  for (let child = pid; links.length < maxDepth;) {
    const parent = readParentPid(child);
    const command = parent === null ? "" : readCommand(parent);
    if (parent === null || !launcher.test(command)) break;
    links.push({ pid: child, parent });
    if (!shell.test(command)) watched = links.length;
    child = parent;
  }
  return links.slice(0, watched);
}

/** Returns null if the process does not exist or /proc is unavailable. */
function readParentPid(pid: number): number | null {
  try {
    // The name in parentheses can contain any character. The state and the parent follow it.
    const [, parent] = readFileSync(`/proc/${pid}/stat`, "utf8")
      .replace(/^.*\)\s*/s, "")
      .split(" ");
    return Number(parent);
  } catch {
    return null;
  }
}

function readCommand(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, "utf8").replaceAll("\0", " ");
  } catch {
    return "";
  }
}
