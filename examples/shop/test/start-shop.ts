import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished } from "vitest";

export const example = fileURLToPath(new URL("..", import.meta.url));
export const cli = join(example, "node_modules/@octopii/cli/dist/main.js");
export const cache = join(example, "../../.cache");
export const executablePath = [
  ...(process.env.PATH ?? "").split(delimiter),
  join(cache, "tools/bin"),
]
  .flatMap((folder) =>
    ["chromium", "chromium-browser", "google-chrome"].map((name) => join(folder, name)),
  )
  .find((path) => existsSync(path));
export const waitLimit = { timeout: 120_000 };

/** Runs a copy of the shop until the test ends, with further options of `octopii dev`. */
export function startShop(...options: string[]) {
  const cwd = mkdtempSync(join(tmpdir(), "shop-"));
  for (const name of ["package.json", "src", "public", "demo"])
    cpSync(join(example, name), join(cwd, name), { recursive: true });
  symlinkSync(join(example, "node_modules"), join(cwd, "node_modules"));
  const args = [cli, "dev", "--app=src/server.ts", "--port=auto", "--http=0"];
  const dev = spawn(process.execPath, ["--import=tsx", ...args, ...options], {
    cwd,
    env: { ...process.env, NODE_ENV: "development" },
  });
  const closed = once(dev, "close");
  let output = "";
  for (const stream of [dev.stdout, dev.stderr])
    stream.on("data", (chunk) => {
      output += chunk;
    });
  onTestFinished(async () => {
    dev.kill();
    await closed;
    rmSync(cwd, { recursive: true });
  });
  /** Types a line at the prompt, and returns the first group of `reply` in the later output. */
  async function type(line: string, reply: RegExp): Promise<string> {
    const start = output.length;
    dev.stdin.write(`${line}\n`);
    await expect.poll(() => output.slice(start), waitLimit).toMatch(reply);
    return reply.exec(output.slice(start))?.[1] ?? "";
  }
  return { cwd, type };
}
