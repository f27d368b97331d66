import cluster from "node:cluster";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished } from "vitest";

it("lets the workers of node:cluster listen on one fixed TCP port", async () => {
  const address = `127.0.0.1:${await reservePort()}`;
  const exec = fileURLToPath(new URL("./cluster-worker.ts", import.meta.url));
  cluster.setupPrimary({ exec, execArgv: ["--conditions=octopii-source"], args: [address] });
  const workers = [cluster.fork(), cluster.fork()];
  onTestFinished(() => {
    for (const worker of workers) worker.process.kill("SIGKILL");
  });
  const reports = await Promise.all(workers.map((worker) => once(worker, "message")));
  expect(reports.map(([report]) => report)).toEqual([address, address]);
}, 120_000);
