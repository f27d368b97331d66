import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { describe, expect, it } from "vitest";

/** A node has worker threads, which pipe into both streams and so add listeners for `error`. */
const prelude = `
  import { setImmediate as nextTurn } from "node:timers/promises";
  import { Worker } from "node:worker_threads";
  import { createDefaultLogger, createStdoutLogger, printToStderr }
    from "${new URL("../src/index.ts", import.meta.url)}";
  new Worker("setInterval(() => {}, 1000)", { eval: true }).unref();
  await process.stdin.toArray();`;

async function run(script: string, variables = {}, closed?: "stdout" | "stderr") {
  const env = { ...process.env, ...variables };
  const child = spawn(process.execPath, ["--input-type=module", "-e", prelude + script], { env });
  if (closed) await once(child[closed].destroy(), "close");
  child.stdin.end();
  const open = [child.stdout, child.stderr].filter((stream) => !stream.destroyed);
  const [texts] = await Promise.all([Promise.all(open.map(text)), once(child, "exit")]);
  return { code: child.exitCode, output: texts.join("") };
}

describe.each([
  ["stderr", 'createDefaultLogger().error({}, "Lost"); printToStderr("Lost");'],
  ["stdout", 'createStdoutLogger().info({}, "Lost");'],
] as const)("a closed %s", (name, log) => {
  const logOften = `for (let i = 0; i < 20; i++) { ${log} ${log} await nextTurn(); }`;

  it("does not end a process that logs", async () => {
    expect(await run(logOften, {}, name)).toEqual({ code: 0, output: "" });
  });

  it("still fails the application's own write", async () => {
    const script = `${logOften}
      process.on("uncaughtException", (error) => process.exit(error.syscall === "write" ? 42 : 1));
      process.${name}.write("own"); ${log}`;
    expect(await run(script, {}, name)).toMatchObject({ code: 42 });
  });

  it("fails an application's write that directly follows a log line", async () => {
    const script = `
      process.on("uncaughtException", (error) => process.exit(error.syscall === "write" ? 42 : 1));
      ${log} process.${name}.write("own");`;
    expect(await run(script, {}, name)).toMatchObject({ code: 42 });
  });
});

it.each([
  ["", ["Application", "Exit", "Cyclic"]],
  ["debug", ["Application", "Node", "Exit", "Cyclic"]],
  ["error", ["Cyclic"]],
])("writes JSON lines with OCTOPII_LOG_LEVEL=%s", async (level, messages) => {
  const script = `
    createStdoutLogger().info({}, "Application");
    createDefaultLogger(1).debug({}, "Node");
    printToStderr("Exit", "warn");
    const err = new Error("failed");
    err.request = { err };
    createDefaultLogger(1).error({ err }, "Cyclic");`;
  const { output } = await run(script, { OCTOPII_LOG_JSON: "true", OCTOPII_LOG_LEVEL: level });
  const lines = output.trim().split("\n");
  expect(lines.map((line) => JSON.parse(line).message)).toEqual(messages);
});

it.each(["OCTOPII_LOG_JSON", "OCTOPII_LOG_LEVEL"])("rejects an invalid %s", async (variable) => {
  const { output } = await run("createDefaultLogger();", { [variable]: "loud" });
  expect(output).toMatch(new RegExp(`${variable} must be .*, not "loud"`));
});
