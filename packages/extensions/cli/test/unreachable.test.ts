import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { coordinationStore } from "@octopii/coordination";
import { createStoreNode } from "@octopii/store";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished, vi } from "vitest";
import { readNodeConfig } from "../src/config/node-config.ts";
import { octopii } from "./support/in-process.ts";
import { createSingleNode } from "./support/single-node.ts";

it("prints why a member is unreachable in the status and in a failed request", async ({ skip }) => {
  skip(process.platform !== "linux", "Only Linux routes 127.0.0.2 by default.");
  const directory = mkdtempSync(join(tmpdir(), "octopii-unreachable-"));
  const { port, configure } = await createSingleNode(directory);
  const unused = await reservePort();
  const addresses = [`127.0.0.1:${port}`, `127.0.0.2:${unused}`];
  const members = addresses.map((address, i) => ({ id: i + 1, address }));
  const node = createStoreNode(
    coordinationStore,
    readNodeConfig(configure("node", { transport: "tcp", members })),
  );
  onTestFinished(() => node.close().finally(() => rmSync(directory, { recursive: true })));
  await node.start();
  const config = join(directory, "client.json");
  const files = { certificate: "node.pem", privateKey: "node.key", authorities: "authority.pem" };
  writeFileSync(
    config,
    JSON.stringify({ cluster: "lone", transport: "tcp", addresses: [addresses[0]], ...files }),
  );
  const cause = /Node 1 cannot reach node 2 at 127\.0\.0\.2:\d+: .*ECONNREFUSED/;
  const refused = expect.stringContaining("ECONNREFUSED");

  // The commands have real deadlines, which a busy machine can miss.
  await vi.waitFor(async () => {
    const { stdout } = await octopii("status", "--config", config);
    expect(stdout).toMatch(cause);
    expect(stdout).toMatch(/No status from 127\.0\.0\.2:\d+: .*ECONNREFUSED/);
    const json = await octopii("status", "--json", "--config", config);
    expect(JSON.parse(json.stdout).nodes).toMatchObject([
      { error: null, unreachable: [{ id: 2, connectionError: refused }] },
      { error: refused, unreachable: [] },
    ]);
    expect(JSON.parse(json.stdout).unavailableVoters).toContainEqual({ id: 2, state: "silent" });
    const put = await octopii("kv", "put", "a", "b", "--timeout", "1", "--config", config);
    expect(put.stderr).toMatch(cause);
  }, 25_000);
});
