import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, type TestContext } from "vitest";
import { checkBuild } from "../../../packages/extensions/cli/test/support/program.ts";
import { readText } from "../../shared/files.ts";
import { type ChaosOptions, createChaosCommand } from "../command.ts";
import { faults } from "../faults.ts";

const timeoutMs = 600_000;
/** A run with a control ends at the first violation, long before these minutes. */
const defaults = {
  minutes: 4,
  seed: "1",
  isTyped: false,
  hasStaleReads: false,
  hasBlindRetries: false,
};

async function runChaos(options: Partial<ChaosOptions>, context: TestContext) {
  context.skip(process.platform === "win32", "Windows has no SIGSTOP");
  checkBuild();
  const directory = mkdtempSync(join(tmpdir(), "octopii-chaos-"));
  const [program, args] = createChaosCommand({ ...defaults, ...options, directory });
  const isIsolated = program === "unshare";
  // `unshare` ignores SIGTERM, but its death ends all processes in the namespace.
  const killSignal = isIsolated ? "SIGKILL" : "SIGTERM";
  const child = spawn(program, args, {
    cwd: join(import.meta.dirname, "../../.."),
    // Ends before the test's own timeout, whose message would not show how far the run got.
    timeout: timeoutMs - 20_000,
    killSignal,
  });
  const closed = once(child, "close");
  context.onTestFinished(async () => {
    child.kill(killSignal);
    await closed;
    rmSync(directory, { recursive: true, force: true });
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (output += text));
  const [code] = await closed;
  const verdict =
    output.match(/^(PASSED|FAILED) .*/m)?.[0] ??
    `The run ended without a verdict, after: ${output.trimEnd().split("\n").at(-1)}`;
  // The verdict comes first, because a CI log may show only the start of a message.
  return { code, output, message: `${verdict}\n${output}`, directory, isIsolated };
}

it.for([
  { name: "a store", options: { minutes: 0.4 }, kinds: ["lock", "watch"] },
  { name: "a typed machine", options: { minutes: 0.1, isTyped: true }, kinds: ["command"] },
])(
  "passes with $name under each fault and exports the history",
  { timeout: timeoutMs },
  async ({ options, kinds }, context) => {
    const { code, output, message, directory } = await runChaos(options, context);
    expect(code, message).toBe(0);
    expect(output).toMatch(/^PASSED after .* with seed 1: /m);
    for (const line of output.match(/^Skipped .*/gm) ?? []) process.stderr.write(`${line}\n`);
    const events = readText(directory, "history.jsonl")
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line) as { kind: string; fault?: string });
    const recorded = new Set(events.map(({ kind, fault }) => fault ?? kind));
    const injected = faults
      .map(({ name }) => name)
      .filter((name) => !output.includes(`Skipped ${name}: `));
    expect([...recorded]).toEqual(expect.arrayContaining(["register", ...kinds, ...injected]));
  },
);

it("fails with stale reads, and keeps the nodes' data", { timeout: timeoutMs }, async (context) => {
  const options = { hasStaleReads: true };
  const { code, output, message, directory, isIsolated } = await runChaos(options, context);
  expect(code, message).toBe(1);
  expect(output).toMatch(/^FAILED after .*: linearizability: register\/\d+ has no legal order$/m);
  const data = join(directory, "host-5", isIsolated ? "data-copy" : "data");
  expect(existsSync(data), message).toBe(true);
});

it.for([
  { property: "linearizability", control: { hasStaleReads: true } },
  { property: "exactly-once", control: { hasBlindRetries: true } },
])(
  "fails the $property check of a typed machine with $control",
  { timeout: timeoutMs },
  async ({ property, control }, context) => {
    const { code, output, message } = await runChaos({ isTyped: true, ...control }, context);
    expect(code, message).toBe(1);
    expect(output).toMatch(new RegExp(`^FAILED after .*: ${property}: (register|command)`, "m"));
  },
);
