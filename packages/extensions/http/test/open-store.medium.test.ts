import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defineStore, openStore, type StoreNode, startNode } from "@octopii/store";
import { Registry } from "prom-client";
import { expect, it, onTestFinished } from "vitest";
import { createHttpHandler } from "../src/index.ts";

it.each(["runs the node", "is attached"])(
  "serves the routes in a store that %s",
  async (kind) => {
    const directory = await mkdtemp(join(tmpdir(), "octopii-http-"));
    onTestFinished(() => rm(directory, { recursive: true, force: true }));
    const app = defineStore({ name: "app" });
    const registry = new Registry();
    const createMonitor = (node: StoreNode) =>
      createHttpHandler(node, { basePath: "/ops", registry });
    await using other =
      kind === "is attached" ? await startNode(app, { directory }, { createMonitor }) : null;
    await using store = openStore(app, { directory }, other ? {} : { createMonitor });
    const get = (path: string) => store.monitor(new Request(`http://localhost/ops${path}`));

    await expect.poll(async () => (await get("/readyz")).status, { timeout: 20_000 }).toBe(200);
    expect(await (await get("/metrics")).text()).toContain('node="1"');
    expect((await get("/")).headers.get("content-type")).toContain("text/html");
    expect((await get("/unknown")).status).toBe(404);

    await store.close();
    await other?.close();
    const stopped = await get("/readyz");
    expect(stopped.status).toBe(503);
    expect(await stopped.text()).toBe("notRunning: The node is starting or has stopped.\n");
    expect(await registry.metrics()).not.toContain('node="1"');
  },
  30_000,
);

it("is ready while its migration waits for an older server, so that a deploy goes on", async () => {
  const directory = await mkdtemp(join(tmpdir(), "octopii-http-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const createMonitor = (node: StoreNode) => createHttpHandler(node, { registry: new Registry() });
  await using old = openStore(defineStore({ name: "app" }), { directory }, { createMonitor });
  await old.start();
  const app = defineStore({ name: "app", version: 2, migrations: { 2: { from: {}, rows: {} } } });
  // Another spelling of the directory selects another store, as if in a second process.
  await using next = openStore(app, { directory: `${directory}/.` });
  await next.start();
  const getStatus = async () => (await next.monitor(new Request("http://localhost/readyz"))).status;
  await expect.poll(getStatus, { timeout: 20_000 }).toBe(200);
}, 30_000);
