import { mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { continuousBackup, listBackups } from "@octopii/backup";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";
import { createNode, keyValueClient, keyValueStore, type Node } from "@octopii/core";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished, vi } from "vitest";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";
import { createSingleNode } from "./support/single-node.ts";

const directory = temporaryDirectory();

async function create(backup: string): Promise<Node> {
  const cluster = "test";
  const authority = await createAuthority({ cluster });
  const issued = await issueNodeCertificate(authority, { cluster, nodeId: 1, name: "node-1" });
  const credentials = { ...issued, authorities: authority.certificate };
  const [port] = await reservePorts(1);
  const members = [{ id: 1, address: `127.0.0.1:${port}` }];
  return createNode(
    {
      cluster,
      id: 1,
      members,
      directory: "data",
      credentials,
      transport: "tcp",
      backup,
      tuning: { reconnectMaxMs: 10 },
    },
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
  const node = await create("./data-backups");
  mkdirSync("other");
  process.chdir("other");
  await node.start();
  await keyValueClient(node).put("a", Uint8Array.of(1));
  await node.close();
  expect(readdirSync(".")).toEqual([]);
  expect(await listBackups({ destination: join(root, "data-backups") })).toHaveLength(1);
});

it.each(["./data", "./data/backups"])(
  "refuses %s, which is in the data directory",
  async (path) => {
    await expect(create(path)).rejects.toMatchObject({
      code: "OCTOPII_CORE_CONFIGURATION_INVALID",
      message: expect.stringContaining("must be outside the data directory"),
    });
  },
);

const unclear = [
  "'s3://bucket/shop'",
  '"/mnt/backups"',
  "~/backups",
  "s3:/bucket",
  "nas:/backups",
  "b",
];
// Outside Windows, these would name a folder in the working directory.
if (process.platform !== "win32") unclear.push("C:\\backups", "\\\\nas\\backups");

it.each(unclear)("refuses the destination %s, wherever it is set", async (destination) => {
  const problem = "starts with /, ./ or ../";
  await expect(create(destination)).rejects.toThrow(problem);
  await expect(listBackups({ destination })).rejects.toThrow(problem);
  const { configure } = await createSingleNode(mkdtempSync(join(directory, "node-")));
  const expectRefusal = async (...args: string[]): Promise<void> => {
    const stderr = expect.stringContaining(problem);
    expect(await octopii(...args)).toMatchObject({ code: 2, stderr });
  };
  await expectRefusal("backup", "list", destination);
  await expectRefusal("backup", "delete", destination, "1");
  for (const backup of [destination, { destination }])
    await expectRefusal("node", "--config", configure("node", { backup }));
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("OCTOPII_BACKUP", destination);
  // Quotes around any variable are refused before its value is validated.
  const cause = /^["']/.test(destination) ? "OCTOPII_BACKUP_DESTINATION is in quotes" : problem;
  expect(await octopii("node", "--config", configure("node", {}))).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(cause),
  });
});
