import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text as readStream } from "node:stream/consumers";
import { expect, onTestFailed, onTestFinished } from "vitest";
import { readText } from "../../shared/files.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { createTestDirectory } from "./temporary-directory.ts";

/**
 * Prepares a temporary working directory for the programs in `examples/NAME/src`. When the test
 * ends, the programs are killed and the directory is deleted.
 */
export function prepareExample(name: string, variables: NodeJS.ProcessEnv = {}) {
  const directory = createTestDirectory();
  // Development certificates are written to the home directory.
  const env = { ...process.env, HOME: directory, USERPROFILE: directory, ...variables };

  function start(file: string, ...args: string[]) {
    const path = join(repositoryRoot, "examples", name, "src", file);
    const child = spawn(process.execPath, [path, ...args], {
      cwd: directory,
      env,
    });
    const exitCode = once(child, "close").then(() => child.exitCode);
    onTestFinished(async () => {
      child.kill("SIGKILL");
      await exitCode;
    });
    const stderr = readStream(child.stderr);
    onTestFailed(async () => console.error(`stderr of ${file}:\n${await stderr}`));
    let output = "";
    child.stdout.setEncoding("utf8").on("data", (chunk: string) => {
      output += chunk;
    });
    const readOutput = () => output;
    const waitForOutput = async (text: string) => {
      await expect.poll(readOutput, { timeout: 60_000 }).toContain(text);
    };
    return { child, exitCode, readOutput, waitForOutput };
  }

  /** Runs a program to its end, expects the exit code 0, and returns its output. */
  async function run(file: string, ...args: string[]): Promise<string> {
    const { exitCode, readOutput } = start(file, ...args);
    expect(await exitCode, readOutput()).toBe(0);
    return readOutput();
  }

  /** Returns the first `text` block of the example's README. */
  function readDocumentedOutput(): string {
    const readme = readText("examples", name, "README.md");
    return /```text\n(.+?)```/s.exec(readme)?.[1] ?? expect.fail("The README shows no output.");
  }

  return { directory, start, run, readDocumentedOutput };
}
