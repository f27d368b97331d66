import cluster from "node:cluster";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";

it("gives each worker of node:cluster its own UDP socket", async () => {
  const exec = fileURLToPath(new URL("./cluster-worker.ts", import.meta.url));
  cluster.setupPrimary({ exec, execArgv: ["--conditions=octopii-source"], args: [] });
  const workers = [cluster.fork(), cluster.fork()];
  onTestFinished(() => {
    for (const worker of workers) worker.process.kill("SIGKILL");
  });
  const [first, second] = await Promise.all(workers.map((worker) => once(worker, "message")));
  expect(first?.[0]).not.toBe(second?.[0]);
});
