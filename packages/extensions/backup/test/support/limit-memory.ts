import type { ChildProcess } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { kill } from "@octopii/test-helpers/real-cluster";
import { onTestFinished, vi } from "vitest";

/**
 * Moves a process that has just started into a new cgroup with a memory limit, until the test ends.
 * The cgroup is below the test's own, so the limits of that one still apply. If the system does not
 * allow it, this prints the reason, and the process runs without a limit.
 */
export function limitMemory(child: ChildProcess, maxBytes: number): void {
  try {
    const groups = readFileSync("/proc/self/cgroup", "utf8");
    const version1 = /^\d+:memory:(.*)$/m.exec(groups)?.[1];
    const own = version1 === undefined ? /^0::(.*)$/m.exec(groups)?.[1] : `memory${version1}`;
    const directory = join("/sys/fs/cgroup", own ?? "", `octopii-test-${child.pid}`);
    mkdirSync(directory);
    onTestFinished(async () => {
      await kill(child);
      // The kernel may count the process as a member for a moment after its exit.
      await vi.waitFor(() => rmdirSync(directory), { timeout: 20_000 });
    });
    const limit = join(directory, version1 === undefined ? "memory.max" : "memory.limit_in_bytes");
    if (!existsSync(limit)) throw new Error("the test's cgroup does not delegate its memory");
    writeFileSync(limit, `${maxBytes}`);
    writeFileSync(join(directory, "cgroup.procs"), `${child.pid}`);
  } catch (error) {
    process.stdout.write(`Process ${child.pid} has no memory limit: ${(error as Error).message}\n`);
  }
}
