import { join } from "node:path";
import { coordination } from "@octopii/coordination";
import { createNode } from "@octopii/core";
import { defineStore, startNode } from "@octopii/store";
import { expect, it } from "vitest";
import { readNodeConfig } from "../src/config/node-config.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";
import { writeClient } from "./support/lossy-node.ts";
import { createSingleNode } from "./support/single-node.ts";

const directory = temporaryDirectory();

function crash(): never {
  throw new TypeError("cannot parse the request");
}

it("changes and halts nothing in a cluster with another state machine", async () => {
  const files = await createSingleNode(join(directory, "node"));
  const options = readNodeConfig(files.configure("node", {}));
  const config = await writeClient(directory, "lone", files.authority, options.members ?? []);
  await using node = createNode(options, { stateMachine: { apply: crash, query: crash } });
  await node.start();
  await expect.poll(() => node.status().appliedIndex, { timeout: 20_000 }).toBeGreaterThan(0);
  const { lastIndex } = node.status();
  for (const args of [["put", "a", "b"], ["del", "a"], ["get", "a"], ["keys"]]) {
    expect(await octopii("kv", ...args, "--config", config)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("does not run a store"),
    });
  }
  expect(node.status()).toMatchObject({ lastIndex, halted: null });
});

it("names the application if the cluster runs another store", async () => {
  const files = await createSingleNode(join(directory, "shop"));
  const options = readNodeConfig(files.configure("node", {}));
  const config = await writeClient(directory, "lone", files.authority, options.members ?? []);
  await using _ = await startNode(defineStore({ name: "shop" }), options);
  expect(await octopii("kv", "get", "a", "--config", config)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('This cluster runs the application "shop"'),
  });
});

it.each([
  ["runs under a lock of any store that has locks", [coordination()], 7, /^$/],
  ["says what a store without locks lacks", [], 2, /^octopii: .* has no locks.*\n$/],
])("lock %s", async (_, include, code, stderr) => {
  const files = await createSingleNode(join(directory, `lock-${code}`));
  const options = readNodeConfig(files.configure("node", {}));
  const config = await writeClient(directory, "lone", files.authority, options.members ?? []);
  const shop = defineStore({
    name: "shop",
    version: 2,
    migrations: { 2: { from: {}, rows: {} } },
    include,
  });
  await using _node = await startNode(shop, options);
  const words = [process.execPath, "-e", "process.exit(process.env.OCTOPII_FENCING_TOKEN ? 7 : 8)"];
  expect(await octopii("lock", "reports", "--config", config, "--", ...words)).toMatchObject({
    code,
    stderr: expect.stringMatching(stderr),
  });
});
