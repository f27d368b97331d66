import { mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { continuousBackup, listBackups } from "@octopii/backup";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";
import { createNode, keyValueClient, keyValueStore, type Node } from "@octopii/core";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished } from "vitest";

async function create(backup: string): Promise<Node> {
  const cluster = "test";
  const authority = await createAuthority({ cluster });
  const issued = await issueNodeCertificate(authority, { cluster, nodeId: 1, name: "node-1" });
  const credentials = { ...issued, authorities: authority.certificate };
  const [port] = await reservePorts(1);
  const members = [{ id: 1, address: `127.0.0.1:${port}` }];
  return createNode(
    { cluster, id: 1, members, directory: "data", credentials, transport: "tcp", backup },
    { stateMachine: keyValueStore(), continuousBackup },
  );
}

it("keeps a relative destination after process.chdir()", async () => {
  const previous = process.cwd();
  const root = mkdtempSync(join(tmpdir(), "octopii-chdir-"));
  onTestFinished(() => {
    process.chdir(previous);
    rmSync(root, { recursive: true });
  });
  process.chdir(root);
  const node = await create("data-backups");
  mkdirSync("other");
  process.chdir("other");
  await node.start();
  await keyValueClient(node).put("a", Uint8Array.of(1));
  await node.close();
  expect(readdirSync(".")).toEqual([]);
  expect(await listBackups({ destination: join(root, "data-backups") })).toHaveLength(1);
});

it.each(["data", "./data/backups"])("refuses %s, which is in the data directory", async (path) => {
  await expect(create(path)).rejects.toMatchObject({
    code: "OCTOPII_CORE_CONFIGURATION_INVALID",
    message: expect.stringContaining("must be outside the data directory"),
  });
});
