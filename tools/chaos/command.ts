import { tmpdir } from "node:os";
import { join } from "node:path";
import { checkNamespaces, findProblem, isolate } from "../../bench/src/failover/network.ts";

/** Deliberate mistakes of the clients. Each must fail the run, which shows that a checker works. */
export interface Controls {
  readonly hasStaleReads: boolean;
  /** Retries typed commands without `again`. */
  readonly hasBlindRetries: boolean;
}

export interface ChaosOptions extends Controls {
  readonly minutes: number;
  readonly seed: string;
  /** Runs a typed machine instead of a store. */
  readonly isTyped: boolean;
  /** Receives the history, and each node's configuration, data and log. */
  readonly directory: string;
}

/** The argument of main.ts. */
export interface RunOptions extends ChaosOptions {
  /** Why the run has no namespaces of its own, or null if it has them. */
  readonly isolationProblem: string | null;
}

/** The kernel removes the run's processes, mounts and interfaces, however the run ends. */
const namespaces = [...isolate, "--mount", "--pid", "--mount-proc", "--kill-child"];

/** Returns the command that starts a run, in its own namespaces if this machine allows that. */
export function createChaosCommand(options: ChaosOptions): [program: string, args: string[]] {
  const isolationProblem = checkNamespaces() ?? checkMounts();
  const argument = JSON.stringify({ ...options, isolationProblem } satisfies RunOptions);
  const node = [process.execPath, join(import.meta.dirname, "main.ts")];
  const [program = "", ...args] = [...(isolationProblem === null ? namespaces : []), ...node];
  return [program, [...args, argument]];
}

function checkMounts(): string | null {
  return findProblem([...namespaces, "mount", "-t", "tmpfs", "probe", tmpdir()]);
}
