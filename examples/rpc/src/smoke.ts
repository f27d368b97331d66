/**
 * Runs the example in a temporary directory. Exits with 0 if the client gets all responses and the
 * server sees the cancellation.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const limitMs = 60_000;
const directory = mkdtempSync(join(tmpdir(), "octopii-example-"));
/** Resolved here, because it cannot be resolved from the temporary working directory. */
const loader = import.meta.resolve("tsx");
const children: ChildProcess[] = [];

function run(name: string, ...args: string[]): ChildProcess {
  const child = spawn(
    process.execPath,
    ["--import", loader, fileURLToPath(new URL(name, import.meta.url)), ...args],
    {
      cwd: directory,
      env: { ...process.env, HOME: directory, USERPROFILE: directory },
      stdio: ["ignore", "pipe", "inherit"],
    },
  );
  child.stdout?.on("data", (chunk: Buffer) => process.stdout.write(chunk));
  children.push(child);
  return child;
}

/** Waits until a child has printed `text`. */
function waitForOutput(child: ChildProcess, text: string): Promise<void> {
  let printed = "";
  return new Promise((resolve, reject) => {
    child.stdout?.on("data", (chunk: Buffer) => {
      printed += String(chunk);
      if (printed.includes(text)) resolve();
    });
    child.once("close", (code) =>
      reject(new Error(`The process exited with code ${String(code)} without printing "${text}".`)),
    );
  });
}

const limit = setTimeout(() => {
  console.error(`Timed out after ${limitMs / 1000} s.`);
  process.exitCode = 1;
  for (const child of children) child.kill("SIGKILL");
}, limitMs);
try {
  const server = run("./server.ts");
  await waitForOutput(server, "listening on");
  const cancelled = waitForOutput(server, "the caller left the stream");
  const client = run("./client.ts", "Grace");
  const clientEnded = once(client, "exit");
  const responses = Promise.all([
    waitForOutput(client, "Hello, Grace! (said to developer)"),
    waitForOutput(client, "count 3"),
    waitForOutput(client, "A name is needed. (outcome failed)"),
  ]);
  await Promise.all([responses, cancelled, clientEnded]);
  const ended = once(server, "exit");
  server.kill("SIGINT");
  const [code] = await ended;
  // Windows ends the process without running its signal handler.
  if (code !== 0 && process.platform !== "win32")
    throw new Error(`The server exited with code ${String(code)}.`);
  console.log("the client got all responses and the server saw the cancellation");
} finally {
  clearTimeout(limit);
  for (const child of children) child.kill("SIGKILL");
  rmSync(directory, { recursive: true, force: true });
}
