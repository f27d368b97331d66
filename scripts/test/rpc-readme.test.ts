import { execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { describe, expect, it, onTestFinished } from "vitest";
import { repositoryRoot } from "../lib/root.js";
import { reservePort } from "../suite/reserve-ports.js";

const readme = readFileSync(join(repositoryRoot, "docs/reference/rpc.md"), "utf8");
const [service = "", server = "", client = ""] = [...readme.matchAll(/```ts\n(.*?)```/gs)].map(
  ([, code]) => code,
);

describe("the first example in the README of @octopii/rpc", () => {
  it("has at most 10 lines after formatting", () => {
    const biome = join(repositoryRoot, "node_modules/.bin/biome");
    const formatted = [service, server, client].map((input) =>
      execFileSync(biome, ["format", "--stdin-file-path=example.ts"], {
        cwd: repositoryRoot,
        encoding: "utf8",
        input,
      }),
    );
    expect(formatted).toEqual([service, server, client]);
    expect(formatted.join("").split("\n").filter(Boolean).length).toBeLessThanOrEqual(10);
  });

  it("runs as two processes, and survives a server restart", { timeout: 90_000 }, async () => {
    const cwd = mkdtempSync(join(tmpdir(), "octopii-readme-"));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    symlinkSync(join(repositoryRoot, "examples/rpc/node_modules"), join(cwd, "node_modules"));
    const port = await reservePort();
    const files = {
      "package.json": '{ "type": "module" }',
      "greeter.ts": service,
      "server.ts": `${server}console.log("ready");`,
      "client.ts": client,
      // The same client, but it calls once more when its input ends.
      "twice.ts": client.replace(
        /^console\.log.*$/m,
        "$&\nfor await (const _ of process.stdin);\n$&",
      ),
    };
    for (const [name, text] of Object.entries(files))
      writeFileSync(join(cwd, name), text.replaceAll("7400", String(port)));
    const options = { cwd, env: { ...process.env, HOME: cwd } };
    const start = (file: string) => {
      const child = spawn(process.execPath, ["--import", "tsx", file], options);
      onTestFinished(() => void child.kill("SIGKILL"));
      child.stderr.pipe(process.stderr);
      const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
      return { child, exit: once(child, "exit"), read: async () => (await lines.next()).value };
    };

    const first = start("server.ts");
    expect(await first.read()).toBe("ready");
    const twice = start("twice.ts");
    const run = promisify(execFile)(process.execPath, ["--import", "tsx", "client.ts"], options);
    expect((await run).stdout).toBe("Hi Ada\n");
    expect(await twice.read()).toBe("Hi Ada");
    first.child.kill("SIGKILL");
    await first.exit;
    expect(await start("server.ts").read()).toBe("ready");
    twice.child.stdin.end();
    expect(await twice.read()).toBe("Hi Ada");
    expect(await twice.exit).toEqual([0, null]);
  });
});
