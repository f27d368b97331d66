import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { expect, it, onTestFinished, vi } from "vitest";
import { connect } from "../../../packages/extensions/store/src/index.ts";
import type { ShopName, shops } from "../../../packages/extensions/store/test/schema/shop.ts";
import { bundleProgram } from "../../build/test/bundle-program.ts";
import type { ShopReport } from "./shop-node.ts";

const ids = [1, 2, 3];
const waitOptions = { timeout: 60_000 };

async function receive(child: ChildProcess): Promise<unknown> {
  const done = new AbortController();
  const events = ["message", "exit"].map((event) => once(child, event, { signal: done.signal }));
  const [message] = await Promise.race(events).finally(() => done.abort());
  if (child.exitCode !== null) throw new Error('A node exited. Run "pnpm build --js" first.');
  return message;
}

/** Compiles the node against the built packages, which start several times faster than sources. */
function buildNode(outDir: string): Promise<string> {
  return bundleProgram(join(import.meta.dirname, "shop-node.ts"), outDir, {
    esbuildPlugins: [
      {
        name: "built-packages",
        setup: (bundle) =>
          bundle.onResolve({ filter: /\/src\/index\.[jt]s$/ }, ({ path, resolveDir }) => ({
            path: pathToFileURL(join(resolveDir, path, "../../dist/index.js")).href,
            external: true,
          })),
      },
    ],
  });
}

async function startShop() {
  const cluster = await createRealCluster({ cluster: "shop" });
  const program = pathToFileURL(await buildNode(cluster.root));
  const children = new Map<number, ChildProcess>();
  const start = async (id: number, shop: ShopName) => {
    // The nodes have the default transport.
    const options = {
      shop,
      requestTimeoutMs: waitOptions.timeout,
      tickMs: 50,
      transport: undefined,
    };
    const child = await cluster.fork(program, id, options, { execArgv: [], stdio: "inherit" });
    children.set(id, child);
    await receive(child);
  };
  const credentials = await cluster.issueClient();
  const client = connect<typeof shops.cents>({
    addresses: cluster.addresses,
    credentials,
    version: 2,
  });
  onTestFinished(() => client.close());
  const ask = (id: number, message = "report"): Promise<ShopReport> => {
    const child = children.get(id) as ChildProcess;
    child.send(message);
    return receive(child) as Promise<ShopReport>;
  };
  const waitFor = (id: number, condition: (report: ShopReport) => unknown) =>
    vi.waitUntil(async () => condition(await ask(id)), waitOptions);
  const stopped: ShopReport[] = [];
  /** Replaces one node as Kubernetes does: it finishes its work, and the next waits for /readyz. */
  const replace = async (id: number, shop: ShopName) => {
    stopped.push(await ask(id, "stop"));
    const child = children.get(id) as ChildProcess;
    child.disconnect();
    await once(child, "exit");
    await start(id, shop);
    await waitFor(id, ({ isReady }) => isReady);
  };
  await Promise.all(ids.map((id) => start(id, "base")));
  return { client, stopped, ask, waitFor, replace };
}

it("deploys and rolls back each kind of change under load", async () => {
  const { client, stopped, ask, waitFor, replace } = await startShop();
  const makesProgress = async (id: number) => {
    const before = (await ask(id)).placed;
    await waitFor(id, ({ placed, problems }) => placed > before + 4 || problems.length > 0);
  };
  const roll = async (shop: ShopName, ...order: number[]) => {
    for (const id of order) {
      await replace(id, shop);
      await Promise.all(ids.map(makesProgress));
    }
  };
  await Promise.all(ids.map(makesProgress));
  await roll("field", 3);
  await roll("notes", 3, 2, 1);
  await roll("field", 3);
  await roll("base", 2, 1, 3);
  expect(stopped.flatMap(({ problems }) => problems)).toEqual([]);

  // The first new node is ready although its calls wait, so the rollout continues.
  await replace(3, "cents");
  await Promise.all([1, 2].map(makesProgress));
  expect(await ask(3)).toMatchObject({ placed: 0, problems: [] });
  await replace(2, "cents");
  await Promise.all([2, 3].map(makesProgress));
  await waitFor(1, ({ problems }) => problems.length > 0);
  await replace(1, "cents");
  await makesProgress(1);
  const last = await Promise.all(ids.map((id) => ask(id, "stop")));
  const reports = [...stopped, ...last];
  expect(reports.flatMap(({ problems }) => problems)).toEqual(["OCTOPII_SCHEMA_MISMATCH failed"]);
  const placed = reports.reduce((sum, report) => sum + report.placed, 0);
  expect(await client.queries.total()).toBe(100 * placed);
  await vi.waitFor(async () => {
    const [first, ...others] = await Promise.all(ids.map(async (id) => (await ask(id)).hash));
    expect(others).toEqual([first, first]);
  }, waitOptions);
}, 300_000);
