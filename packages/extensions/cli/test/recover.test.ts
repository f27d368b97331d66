import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createNode, keyValueClient, keyValueStore, type Node } from "@octopii/core";
import { expect, it, onTestFinished, vi } from "vitest";
import { readNodeConfig } from "../src/config/node-config.js";
import { temporaryDirectory } from "./support/directories.js";
import { octopii } from "./support/in-process.js";
import { createSingleNode } from "./support/single-node.js";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

async function started(config: string): Promise<Node> {
  const node = createNode(readNodeConfig(config), { stateMachine: keyValueStore() });
  await node.start();
  return node;
}

it("rejects a running node, inspects a stopped one and recovers it with its data", async () => {
  const lone = await createSingleNode(join(temporaryDirectory(), "lone"));
  const config = lone.configure("node", {});
  const untouched = await octopii("recover", "--config", config);
  expect(untouched).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("contains no log to recover from"),
  });
  const node = await started(config);
  await keyValueClient(node).put("colour", bytes("green"));
  const busy = await octopii("recover", "--config", config, "--yes");
  expect(busy).toMatchObject({ code: 2, stderr: expect.stringContaining("in use") });
  await node.close();
  const looked = await octopii("recover", "--config", config);
  expect(looked).toEqual({
    code: 0,
    stderr: "",
    stdout: expect.stringMatching(
      /^Node 1 has all entries up to index 2 .+\.\nNothing was changed\. With --yes, node 1 becomes the only member .+\n$/,
    ),
  });
  const done = await octopii("recover", "--config", config, "--yes", "--json");
  expect(JSON.parse(done.stdout)).toMatchObject({
    cluster: "lone",
    node: 1,
    lastIndex: 2,
    lastTerm: 1,
    recovered: true,
  });
  const again = await started(config);
  expect(await keyValueClient(again).get("colour")).toEqual(bytes("green"));
  expect(again.membership()).toHaveLength(1);
  await again.close();
});

it("reports the entries lost in a log repair and keeps those before them", async () => {
  const lone = await createSingleNode(join(temporaryDirectory(), "lone"));
  const config = lone.configure("node", {});
  const node = await started(config);
  const kv = keyValueClient(node);
  await kv.put("colour", bytes("green"));
  expect(await node.snapshot()).toBe(2);
  for (const colour of ["red", "blue", "white"]) await kv.put("colour", bytes(colour));
  await node.close();
  const log = join(lone.data, "log");
  const segment = join(log, readdirSync(log).find((name) => name.endsWith(".wal")) ?? "");
  const content = readFileSync(segment);
  content.write("BLUE", content.indexOf("blue"));
  writeFileSync(segment, content);
  expect(await octopii("wal", "repair", log)).toMatchObject({ code: 0 });
  const { stdout } = await octopii("recover", "--config", config, "--yes");
  expect(stdout).toMatch(
    /^Node 1 has all entries up to index 3 \(term 1\); later entries up to 5 were committed but are lost\.\n.*\nlost: entries 4 to 5\n/,
  );
  const again = await started(config);
  expect(await keyValueClient(again).get("colour")).toEqual(bytes("red"));
  await again.close();
});

it("reads the configuration that OCTOPII_CONFIG names", async () => {
  const lone = await createSingleNode(join(temporaryDirectory(), "lone"));
  vi.stubEnv("OCTOPII_CONFIG", lone.configure("node", {}));
  onTestFinished(() => void vi.unstubAllEnvs());
  expect((await octopii("recover")).stderr).toContain(`${lone.data} contains no log`);
});
