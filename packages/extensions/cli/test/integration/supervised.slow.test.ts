import { fork } from "node:child_process";
import { once } from "node:events";
import { expect, it, onTestFinished } from "vitest";
import { temporaryDirectory } from "../support/directories.ts";
import { checkBuild, program } from "../support/program.ts";
import { createSingleNode } from "../support/single-node.ts";

const directory = temporaryDirectory();

it("closes a node on SIGINT under a process manager with an IPC channel", async () => {
  checkBuild();
  const config = (await createSingleNode(directory)).configure("node", {});
  const child = fork(program, ["node", "--config", config], {
    stdio: ["ignore", "ignore", "ignore", "ipc"],
    execArgv: [],
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  await once(child, "message");
  child.kill("SIGINT");
  expect(await once(child, "exit")).toEqual([0, null]);
});
