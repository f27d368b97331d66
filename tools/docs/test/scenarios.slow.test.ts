/** Claims about code blocks that one run of `pnpm docs:check` cannot show. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { describe, expect, it, onTestFinished } from "vitest";
import type { Example } from "../example.ts";
import { runExample } from "../run-example.ts";
import { loadExample } from "./load-example.ts";

const timeout = 120_000;

const expectOutput = async (example: Example, expectedOutput: string) =>
  expect(await runExample({ ...example, expectedOutput }, timeout)).toBeNull();

describe("the documentation", { timeout }, () => {
  it("recovers the WAL example's state in a second run", async () => {
    const example = loadExample("docs/parts/walrus.md", "// stock.ts");
    await expectOutput(example, "3");
    await expectOutput(example, "6");
  });

  it("keeps the appends that are in flight when a timer compacts the WAL example", async () => {
    // Each run prints what it has recovered. Only the timer compacts.
    const example = loadExample("docs/parts/walrus.md", "// stock.ts", {
      "await compact();": `let compactions = 0;
        const timer = setInterval(() => void compact().then(() => compactions++), 1);
        await Promise.all(Array.from({ length: 20 }, async () => {
          for (let count = 0; count < 100; count++) await record(["tea", 1]);
          clearInterval(timer);
        }));
        console.log(compactions > 0);`,
    });
    await expectOutput(example, "3\ntrue");
    await expectOutput(example, "2006\ntrue");
  });

  it("runs the README's state machine a second time", async () => {
    const example = loadExample("README.md", "defineStateMachine", {
      "7301": String(await reservePort()),
    });
    await expectOutput(example, "2\nHello");
    await expectOutput(example, "4\nHello");
  });

  it("calls a service on a node's port", async () => {
    const options = JSON.stringify({
      id: 1,
      cluster: "development",
      directory: "greeter-data",
      members: [{ id: 1, address: `127.0.0.1:${await reservePort()}` }],
      dev: true,
    });
    const call = 'console.log(await node.service(greeter, 2).greet("Ada"));';
    const example = loadExample("docs/build/node-and-client.md", "const greeter", {
      'declare const node: import("@octopii/core").Node;': [
        'import { createNode, keyValueStore } from "@octopii/core";',
        `const node = createNode(${options}, { stateMachine: keyValueStore() });`,
      ].join("\n"),
      [call]: `${call.replace("2", "1")}\nawait node.close();`,
    });
    await expectOutput(example, "Hello Ada, from node 1");
  });

  it("runs the RPC guide as two processes, and survives a server restart", async () => {
    const loop = "for await (const text of client.list()) console.log(text);";
    const example = loadExample("docs/parts/rpc.md", "// client.ts", {
      "7400": String(await reservePort()),
      // A loaded machine can take longer than this for the first handshake.
      "timeoutMs: 1_000": `timeoutMs: ${timeout}`,
      // The client pauses until its input ends.
      [loop]: `${loop}\nfor await (const _ of process.stdin);`,
    });
    const start = (file: string) => {
      const cwd = example.directory;
      const child = spawn(process.execPath, [file], { cwd, env: { ...process.env, HOME: cwd } });
      onTestFinished(() => void child.kill("SIGKILL"));
      child.stderr.pipe(process.stderr);
      const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
      return { child, exit: once(child, "exit"), read: async () => (await lines.next()).value };
    };

    const server = start("server.ts");
    expect(await server.read()).toMatch(/^Listening/);
    const client = start("client.ts");
    expect(await client.read()).toBe("Buy tea (developer)");
    server.child.kill("SIGKILL");
    await server.exit;
    expect(await start("server.ts").read()).toMatch(/^Listening/);
    client.child.stdin.end();
    expect(await client.read()).toBe("No note 99.");
    expect(await client.exit).toEqual([0, null]);
  });
});
