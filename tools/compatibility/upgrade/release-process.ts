import { type ChildProcess, fork } from "node:child_process";
import { basename, join } from "node:path";
import { pathToFileURL } from "node:url";
import { kill } from "@octopii/test-helpers/real-cluster";
import { expect, onTestFinished } from "vitest";
import type { NodeStatus } from "../../../packages/core/src/index.ts";
import { type RunResult, run } from "../../shared/run.ts";

interface Response {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: string;
}

/** A process that runs `application/main.mjs` in a project of `installRelease`. */
export class ReleaseProcess {
  readonly name: string;
  stderr = "";
  readonly #project: string;
  readonly #child: ChildProcess;
  readonly #pending = new Map<number, (response: Response) => void>();
  #lastId = 0;

  /** Call it inside a test, whose end kills the process. */
  constructor(project: string, role: string) {
    this.name = `${basename(project)} ${role}`;
    this.#project = project;
    this.#child = fork(join(project, "main.mjs"), {
      cwd: project,
      execArgv: [],
      serialization: "advanced",
      stdio: ["ignore", "ignore", "pipe", "ipc"],
    });
    this.#child.stderr?.on("data", (text) => {
      this.stderr += text;
      console.log(`${this.name}: ${text}`.trimEnd());
    });
    this.#child.on("message", (response: Response) => this.#settle(response));
    this.#child.on("close", (code, signal) => {
      for (const id of this.#pending.keys())
        this.#settle({ id, error: `the process ended with ${code ?? signal}` });
    });
    onTestFinished(() => this.kill());
  }

  async call<Result = void>(operation: string, ...args: unknown[]): Promise<Result> {
    this.#lastId++;
    const id = this.#lastId;
    const { result, error } = await new Promise<Response>((resolve) => {
      this.#pending.set(id, resolve);
      this.#child.send({ id, operation, args }, (failure) => {
        if (failure) this.#settle({ id, error: failure.message });
      });
    });
    if (error !== undefined) throw new Error(`${operation} failed on the ${this.name}: ${error}`);
    return result as Result;
  }

  getStatus(): Promise<NodeStatus> {
    return this.call("callNode", "status");
  }

  /** Two releases can have the same version number, so this checks the paths of the loaded code. */
  async expectOwnRelease(): Promise<void> {
    const scripts = await this.call<string[]>("listScripts");
    const prefix = `${pathToFileURL(this.#project).href}/`;
    expect(scripts.join()).toContain(`${prefix}node_modules/@octopii/core/dist/`);
    expect(scripts.filter((url) => !url.startsWith(prefix))).toEqual([]);
  }

  async close(): Promise<void> {
    await this.call("close");
    await this.kill();
  }

  kill(): Promise<void> {
    return kill(this.#child);
  }

  #settle(response: Response): void {
    this.#pending.get(response.id)?.(response);
    this.#pending.delete(response.id);
  }
}

/** Starts a node with one of the ledgers of `application/ledgers.mjs`. */
export async function startLedger(
  project: string,
  kind: string,
  options: { readonly id: number; readonly [option: string]: unknown },
): Promise<ReleaseProcess> {
  const node = new ReleaseProcess(project, `node ${options.id}`);
  await node.call("start", kind, options);
  await node.expectOwnRelease();
  return node;
}

/** Runs the project's `octopii` command. */
export function runCli(project: string, ...args: string[]): Promise<RunResult> {
  const main = join(project, "node_modules/@octopii/cli/dist/main.js");
  const options = { cwd: project, timeoutMs: 120_000 } as const;
  return run(process.execPath, [main, ...args], options);
}
