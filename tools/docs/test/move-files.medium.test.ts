import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { pathToFileURL } from "node:url";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { expect, it } from "vitest";
import { createNode, keyValueStore } from "../../../packages/core/src/index.ts";
import { loadExample } from "./load-example.ts";

it("merges the nodes' folders `files` with the upgrade guide's loop", async () => {
  const { directory, file } = loadExample("docs/operate/older-upgrades.md", "importFolder");
  const { importFolder } = await import(pathToFileURL(join(directory, file)).href);
  const folders = new Map<number, string>();
  const cluster = await createRealCluster();
  const nodes = await cluster.start((options) => {
    const folder = join(options.directory, "files");
    folders.set(options.id, folder);
    mkdirSync(join(folder, "nested"), { recursive: true });
    // The folder of node 3 stays empty.
    for (const name of options.id === 3 ? [] : ["shared", `nested/${options.id}`])
      writeFileSync(join(folder, name), name);
    return createNode(options, { stateMachine: keyValueStore() });
  });
  for (const node of nodes) await importFolder(node.files, folders.get(node.id));
  for (const { files } of nodes) {
    const names = (await files.list()).map(({ name }) => name);
    expect(names).toEqual(["nested/1", "nested/2", "shared"]);
    for (const name of names) expect(await text(await files.open(name))).toBe(name);
  }
});
