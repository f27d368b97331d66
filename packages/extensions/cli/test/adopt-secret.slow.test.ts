import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createSecret } from "@octopii/certificates";
import { noopLogger } from "@octopii/common";
import { adoptSecret, defineStore, inspectNode, startNode, table } from "@octopii/store";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished } from "vitest";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";

const store = defineStore({
  name: "app",
  tables: { rows: table<number>() },
  commands: { put: ({ db }) => void db.rows.set("a", 1) },
  queries: { get: ({ db }) => db.rows.get("a") },
});

async function prepare(size: number) {
  const root = temporaryDirectory();
  const cluster = "app";
  const ports = await reservePorts(size);
  const members = ports.map((port, at) => ({ id: at + 1, address: `127.0.0.1:${port}` }));
  const getOptions = (id: number, secret: string) => {
    const directory = join(root, `${id}`);
    return { id, cluster, members, secret, directory, requestTimeoutMs: 60_000 };
  };
  async function start(id: number, secret: string) {
    const node = await startNode(store, getOptions(id, secret), { logger: noopLogger });
    onTestFinished(() => node.close());
    return node;
  }
  const [lost, next] = [await createSecret({ cluster }), await createSecret({ cluster })];
  return { root, getOptions, start, lost, next };
}

it("keeps a cluster's data and members when each node adopts a new secret", async () => {
  const { root, getOptions, start, lost, next } = await prepare(3);
  const before = await Promise.all([start(1, lost), start(2, lost), start(3, lost)]);
  await before[0].commands.put();
  const { clusterId } = before[0].cluster;
  await Promise.all(before.map((node) => node.close()));
  await expect(start(1, next)).rejects.toThrow('"octopii certs adopt"');
  await expect(inspectNode(getOptions(1, next))).rejects.toThrow("adoptSecret()");

  const config = join(root, "node-1.json");
  writeFileSync(config, JSON.stringify(getOptions(1, next)), { mode: 0o600 });
  const adopted = await octopii("certs", "adopt", "--config", config, "--json");
  expect(adopted).toMatchObject({ code: 0, stderr: "" });
  expect(JSON.parse(adopted.stdout)).toEqual({ cluster: "app", directory: join(root, "1") });
  for (const id of [2, 3, 3]) await adoptSecret(getOptions(id, next));

  await expect(start(1, lost)).rejects.toThrow("trusted none of the given authorities");
  for (const node of await Promise.all([1, 2, 3].map((id) => start(id, next)))) {
    expect(await node.queries.get()).toBe(1);
    expect(node.cluster.clusterId).toBe(clusterId);
    expect(node.cluster.membership()).toHaveLength(3);
  }
});

it("refuses an empty directory, a running node, another node and a missing secret", async () => {
  const { getOptions, start, lost, next } = await prepare(2);
  const options = getOptions(1, next);
  await expect(adoptSecret(options)).rejects.toThrow("Check the path and the mount");
  expect(existsSync(options.directory)).toBe(false);
  const node = await start(1, lost);
  await expect(adoptSecret(options)).rejects.toThrow("Stop the node first");
  await node.close();
  await expect(adoptSecret({ ...options, id: 2 })).rejects.toThrow("belongs to node 1");
  const { secret: _, ...withoutSecret } = options;
  await expect(adoptSecret(withoutSecret)).rejects.toThrow("no secret to adopt");
  await expect(start(1, next)).rejects.toThrow("trusted none of the given authorities");
});
