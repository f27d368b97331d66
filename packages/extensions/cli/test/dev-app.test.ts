import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { readEnvironment } from "@octopii/core";
import { describe, expect, it, onTestFinished } from "vitest";
import { resolveAppArguments } from "../src/dev/app.ts";
import { openDevCluster } from "../src/dev/cluster.ts";
import { loadInterceptor } from "../src/dev/dev-command.ts";
import { temporaryDirectory } from "./support/directories.ts";

const root = temporaryDirectory();

describe("a development cluster with an application", () => {
  it.each([false, true])("reports its output and its error, with fresh: %s", async (fresh) => {
    const directory = join(root, `fresh-${fresh}`);
    const data = join(directory, "node-1/data");
    mkdirSync(data, { recursive: true });
    const app = join(directory, "app.mjs");
    writeFileSync(app, 'console.log(process.env.OCTOPII_DIRECTORY); throw new Error("No luck");');
    const lines: string[] = [];
    const onOutput = (_: number, line: string) => void lines.push(line);

    const opened = openDevCluster({ directory, nodes: 1, app, port: "auto", fresh, onOutput });
    await expect(opened).rejects.toThrow("Node 1 failed to start: Error: No luck");
    expect(lines[0]).toBe(data);
    expect(existsSync(data)).toBe(!fresh);
  });

  it("makes its nodes reveal the text of errors", async () => {
    const app = join(root, "environment.mjs");
    writeFileSync(app, "console.log(process.env.OCTOPII_REVEAL_ERRORS); process.exit(7);");
    const lines: string[] = [];
    const onOutput = (_: number, line: string) => void lines.push(line);
    const directory = join(root, "environment");
    const opened = openDevCluster({ directory, nodes: 1, app, port: "auto", onOutput });
    await expect(opened).rejects.toThrow("Node 1 failed to start");
    const variables = { OCTOPII_REVEAL_ERRORS: lines[0] };
    expect(readEnvironment({ variables })).toEqual({ revealErrors: true });
  });

  it.each([
    ["throws.mjs", 'throw new Error("No luck");', /Cannot load .*No luck/],
    ["empty.mjs", "export {};", /Cannot use .*exports the function "intercept"/],
  ])("explains why %s cannot intercept requests", async (name, source, message) => {
    const path = join(root, name);
    writeFileSync(path, source);
    await expect(loadInterceptor(path)).rejects.toThrow(message);
  });

  it("lets it fork a helper, and ends the helper with it", async () => {
    const server = createServer().listen(0, "127.0.0.1");
    onTestFinished(() => void server.close());
    await once(server, "listening");
    const ended = new Promise((resolve) => {
      // Windows resets the connections of a killed process.
      server.once("connection", (socket) =>
        socket.resume().on("error", resolve).on("close", resolve),
      );
    });
    const app = join(root, "forks.cjs");
    writeFileSync(
      app,
      `const { port } = ${JSON.stringify(server.address() as AddressInfo)};
      if (process.argv[2] === "helper") {
        const connect = () => require("node:net").connect(port, "127.0.0.1", () => process.send(2));
        process.on("message", connect).send(1);
      } else {
        const helper = require("node:child_process").fork(__filename, ["helper"]);
        const next = () => helper.send(0, () => undefined);
        helper.on("message", (step) => (step === 1 ? setTimeout(next, 200) : process.exit(7)));
      }`,
    );
    const opened = openDevCluster({ directory: join(root, "forks"), nodes: 1, app, port: "auto" });
    await expect(opened).rejects.toThrow("exit code 7");
    await ended;
  });

  it("ends a node that ignores SIGTERM after its supervisor has died", async ({ skip }) => {
    skip(process.platform === "win32", "A Windows process cannot handle SIGTERM.");
    const app = join(root, "stubborn.cjs");
    writeFileSync(
      app,
      `const later = setTimeout;
      globalThis.setTimeout = (run) => later(run, 0);
      later(() => undefined, 20_000);
      process.on("SIGTERM", () => undefined).send("ready");`,
    );
    const node = spawn(process.execPath, resolveAppArguments(app), {
      stdio: ["ignore", "ignore", "ignore", "ipc"],
      detached: true,
    });
    await once(node, "message");
    node.disconnect();
    expect(await once(node, "exit")).toEqual([null, "SIGKILL"]);
  });
});
