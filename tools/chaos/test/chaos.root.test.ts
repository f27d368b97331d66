import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, type TestContext } from "vitest";
import { checkBuild } from "../../../packages/extensions/cli/test/support/program.js";
import { type ChaosOptions, createChaosCommand } from "../command.js";
import { faults } from "../faults.js";

const timeoutMs = 600_000;

async function runChaos(options: Omit<ChaosOptions, "directory">, context: TestContext) {
  context.skip(process.platform === "win32", "Windows has no SIGSTOP");
  checkBuild();
  const directory = mkdtempSync(join(tmpdir(), "octopii-chaos-"));
  const [program, args] = createChaosCommand({ ...options, directory });
  const child = spawn(program, args, { cwd: join(import.meta.dirname, "../../..") });
  const closed = once(child, "close");
  context.onTestFinished(async () => {
    // `unshare` ignores SIGTERM, but its death ends all processes in the namespace.
    child.kill(program === "unshare" ? "SIGKILL" : "SIGTERM");
    await closed;
    rmSync(directory, { recursive: true, force: true });
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (output += text));
  const [code] = await closed;
  return { code, output, history: join(directory, "history.jsonl") };
}

it("passes under each fault and exports the history", {
  timeout: timeoutMs,
}, async (context) => {
  const options = { minutes: 0.4, seed: "1", hasStaleReads: false };
  const { code, output, history } = await runChaos(options, context);
  // The verdict is the last line. It comes first here, because a CI log may show only the start.
  expect(code, `${output.match(/^FAILED .*/m)}\n${output}`).toBe(0);
  expect(output).toMatch(/^PASSED after .* with seed 1: /m);
  for (const line of output.match(/^Skipped .*/gm) ?? []) process.stderr.write(`${line}\n`);
  const events = readFileSync(history, "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as { kind: string; fault?: string });
  const recorded = new Set(events.map(({ kind, fault }) => fault ?? kind));
  const injected = faults
    .map(({ name }) => name)
    .filter((name) => !output.includes(`Skipped ${name}: `));
  expect([...recorded]).toEqual(expect.arrayContaining(["register", "lock", "watch", ...injected]));
});

it("fails with stale reads", { timeout: timeoutMs }, async (context) => {
  // The run ends at the first violation.
  const { code, output } = await runChaos({ minutes: 4, seed: "1", hasStaleReads: true }, context);
  expect(output).toMatch(/^FAILED after .*: linearizability: register\/\d+ has no legal order$/m);
  expect(code).toBe(1);
});
