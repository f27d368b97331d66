import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Process } from "./model.ts";

/** A line that `program.mjs` appends to the trace. */
export interface TraceEvent {
  readonly type:
    | ("started" | "startFailed")
    | ("sent" | "acknowledged" | "failed" | "rows")
    | ("command" | "job" | "migration");
  /** The process in which it happened. */
  readonly id: number;
  readonly key?: string;
  /** The process that ran an acknowledged write. */
  readonly owner?: number;
  readonly code?: string;
  readonly outcome?: string;
  readonly rows?: [key: string, count: number][];
  /** The code whose schema the store has. */
  readonly declared?: Pick<Process, "version" | "release">[];
}

const waitMs = 60_000;

/** The real processes of one data directory. */
export class Stage {
  readonly #root = mkdtempSync(join(tmpdir(), "octopii-sequence-"));
  readonly #traceFile = join(this.#root, "trace");
  readonly #children = new Map<number, { child: ChildProcess; exited: Promise<unknown> }>();
  /** The output of all processes. */
  output = "";

  constructor() {
    writeFileSync(this.#traceFile, "");
  }

  start({ id, ...program }: Process, brokenVersion: number): void {
    const directory = join(this.#root, "data");
    const settings = { directory, traceFile: this.#traceFile, brokenVersion, id, program };
    const env = {
      ...process.env,
      NODE_ENV: program.isProduction ? "production" : undefined,
      NEXT_PHASE: program.kind === "next build" ? "phase-production-build" : undefined,
    };
    const args = [join(import.meta.dirname, "program.mjs"), JSON.stringify(settings)];
    const child = spawn(process.execPath, args, { env, cwd: this.#root });
    for (const stream of [child.stdout, child.stderr])
      stream.on("data", (data) => (this.output += `[${id}] ${data}`));
    this.#children.set(id, { child, exited: once(child, "exit") });
  }

  isAlive(id: number): boolean {
    const child = this.#children.get(id)?.child;
    return child?.exitCode === null && child.signalCode === null;
  }

  signal(id: number, signal: NodeJS.Signals): void {
    this.#children.get(id)?.child.kill(signal);
  }

  /** Makes the process append a `rows` event. */
  requestRows(id: number): void {
    this.#children.get(id)?.child.stdin?.write("\n");
  }

  readTrace(): TraceEvent[] {
    const lines = readFileSync(this.#traceFile, "utf8").split("\n").slice(0, -1);
    return lines.map((line) => JSON.parse(line));
  }

  /** Polls until `find` returns a truthy value, and returns it. */
  async waitFor<T>(what: string, find: () => T | undefined | false): Promise<T> {
    for (const end = Date.now() + waitMs; Date.now() < end; await sleep(200)) {
      const found = find();
      if (found) return found;
    }
    throw new Error(`Timed out waiting for ${what}.`);
  }

  async close(): Promise<void> {
    for (const { child } of this.#children.values()) child.kill("SIGKILL");
    await Promise.all([...this.#children.values()].map(({ exited }) => exited));
    rmSync(this.#root, { recursive: true, force: true });
  }
}
