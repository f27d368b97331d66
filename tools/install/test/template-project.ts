import { type ChildProcessWithoutNullStreams, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, onTestFinished } from "vitest";
import { readText } from "../../shared/files.ts";
import { registryEnv } from "../../shared/registry.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { runChecked, scriptCommand } from "../../shared/run.ts";
import { copyStarter, type Template } from "../copy-starter.ts";

export const cli: string = join(repositoryRoot, "packages/extensions/cli/dist/main.js");

/** Copies a template, with a link to its example's dependencies. Returns the directory. */
export function copyTemplate(template: Template, directory = createTestDirectory()): string {
  copyStarter({ directory, manager: "npm" }, template);
  symlinkSync(
    join(repositoryRoot, "examples", template, "node_modules"),
    join(directory, "node_modules"),
  );
  return directory;
}

/** Runs `pnpm create-app`, which installs from the npm registry. */
export async function runCreateApp(...args: string[]): Promise<void> {
  const env = { ...registryEnv, NODE_ENV: undefined, npm_config_prefer_offline: "true" };
  await runChecked(
    { env, timeoutMs: 1_200_000 },
    ...scriptCommand("tools/install/create-app.ts", ...args),
  );
}

/** Replaces the first `from` in a file. Throws if there is none. */
export function editFile(path: string, from: string, to: string): void {
  const text = readText(path);
  if (!text.includes(from)) throw new Error(`${path} does not contain ${from}. Update the test.`);
  writeFileSync(path, text.replace(from, to));
}

/** Returns the arguments that one of the project's scripts passes to `octopii`. */
export const readScript = (cwd: string, name: string): string[] =>
  JSON.parse(readText(cwd, "package.json")).scripts[name].split(" ").slice(1);

/** Runs an `octopii` command that must succeed, and returns its stdout. */
export async function runCli(
  cwd: string,
  args: readonly string[],
  env = process.env,
): Promise<string> {
  return (await promisify(execFile)(process.execPath, [cli, ...args], { cwd, env })).stdout;
}

/** An `octopii dev` that runs until the end of the current test. */
export class DevProcess {
  /** What it has printed on stdout. A test may clear it. */
  output = "";
  readonly child: ChildProcessWithoutNullStreams;
  readonly #closed: Promise<unknown>;

  constructor(cwd: string, args: readonly string[], env = process.env) {
    this.child = spawn(process.execPath, [cli, ...args], { cwd, env });
    this.#closed = once(this.child, "close");
    this.child.stdout.on("data", (chunk) => {
      this.output += chunk;
    });
    onTestFinished(() => this.stop());
  }

  async waitFor(text: RegExp): Promise<void> {
    await expect.poll(() => this.output, { timeout: 120_000 }).toMatch(text);
  }

  async stop(): Promise<void> {
    this.child.kill();
    await this.#closed;
  }
}
