import { cpSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";
import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import { createClient, createTransport } from "@octopii/core";
import { createStoreNode, defineStore, restoreNode, table } from "@octopii/store";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { expect, it, vi } from "vitest";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";
import { writeClient } from "./support/lossy-node.ts";

const directory = temporaryDirectory();
const cluster = "builds";
/** Too large for the log, from which a survivor could read it. */
const second = "second".repeat(22_000);
const store = defineStore({
  name: cluster,
  tables: { ready: table<boolean>() },
  commands: {
    markReady({ db, revision }, name: string) {
      db.ready.set(name, true);
      return revision;
    },
  },
});

it("restores a store's files from a backup file, and as of a revision or a time", async () => {
  const authority = await createAuthority({ cluster });
  const members = [{ id: 1, address: `127.0.0.1:${(await reservePorts(1))[0]}` }];
  const config = await writeClient(directory, cluster, authority, members);
  const own = await issueNodeCertificate(authority, { cluster, nodeId: 1, name: "node-1" });
  const credentials = { ...own, authorities: authority.certificate };
  const privateKey = await generateIdentity();
  vi.stubEnv("OCTOPII_BACKUP_PRIVATE_KEY", privateKey);
  const destination = join(directory, "backups");
  const file = join(directory, "today.backup");
  const getOptions = (disk: string) => ({
    cluster,
    id: 1,
    members,
    directory: join(directory, disk),
  });
  const start = async (disk: string, more: object = {}) => {
    const options = { ...getOptions(disk), tickMs: 10, ...more };
    const node = createStoreNode(store, options, {
      transport: await createTransport({ credentials }),
    });
    await node.start();
    return node;
  };
  const readFiles = async (disk: string): Promise<string[]> => {
    await using node = await start(disk);
    const read = async ({ name }: { name: string }) => text(await node.cluster.files.open(name));
    return await Promise.all((await node.cluster.files.list()).map(read));
  };
  const paths = { certificate: "node.pem", privateKey: "node.key", authorities: "ca.pem" };
  for (const name of ["certificate", "privateKey", "authorities"] as const)
    writeFileSync(join(directory, paths[name]), credentials[name]);
  let count = 0;
  const restore = async (...args: string[]): Promise<string[]> => {
    const disk = `restored-${count++}`;
    const path = join(directory, `${disk}.json`);
    writeFileSync(path, JSON.stringify({ ...getOptions(disk), ...paths }));
    const { code, stderr } = await octopii("restore", ...args, "--config", path);
    expect(code, stderr).toBe(0);
    return readFiles(disk);
  };

  const node = await start("old", {
    backup: { destination, publicKey: await identityToRecipient(privateKey) },
  });
  await expect.poll(() => node.cluster.status().lastBackupAt, { timeout: 20_000 }).toBeTruthy();
  await node.cluster.files.put("a", Buffer.from("first"));
  const revision = await node.commands.markReady("a");
  await node.cluster.files.put("b", Buffer.from(second));
  await node.commands.markReady("b");
  const time = new Date(Date.now() + 1).toISOString();
  expect((await octopii("backup", file, "--config", config)).stdout).toContain(", 2 files, ");
  const admin = await issueClientCertificate(authority, { cluster, name: "ada", role: "admin" });
  await using client = createClient(
    { addresses: members.map(({ address }) => address) },
    { transport: await createTransport({ credentials: { ...credentials, ...admin } }) },
  );
  expect(await client.backup(join(directory, "rows"), { files: false })).not.toHaveProperty(
    "files",
  );
  const exported = await octopii("data", "export", "-", "--config", config);
  expect(exported.stderr).toContain("leaves out the replicated files");
  await setTimeout(20);
  await node.cluster.files.delete("a");
  await node.close();

  expect(await restore(file)).toEqual(["first", second]);
  await restoreNode(store, file, getOptions("from-code"));
  expect(await readFiles("from-code")).toEqual(["first", second]);
  expect(await restore(destination)).toEqual([second]);
  expect(await restore(destination, "--at-revision", `${revision}`)).toEqual(["first"]);
  expect(await restore(destination, "--at", time)).toEqual(["first", second]);

  const survivor = join(directory, "old.json");
  writeFileSync(survivor, JSON.stringify({ ...getOptions("old"), ...paths, backup: destination }));
  rmSync(join(directory, "old", "blobs"), { recursive: true });
  expect(await octopii("recover", "--yes", "--config", survivor)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("may have the files that this node lacks"),
  });
  cpSync(join(directory, "from-code/blobs"), join(directory, "old/blobs"), { recursive: true });
  expect((await octopii("recover", "--yes", "--config", survivor)).code).toBe(0);
  expect(await readFiles("old")).toEqual([second]);

  const history = readdirSync(destination).find((name) => /^\d+$/.test(name)) as string;
  const folder = join(destination, history, "files");
  const unreadable = { code: 1, stderr: expect.stringContaining('cannot read the file "b"') };
  const verifyListing = (backup: string) =>
    octopii("backup", "verify", backup, "--skip-file-contents");
  for (const name of readdirSync(folder)) writeFileSync(join(folder, name), "damaged");
  expect(await octopii("backup", "verify", destination)).toMatchObject(unreadable);
  expect(await verifyListing(destination)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining(", 1 file).\nNot checked: the contents of the files."),
  });
  expect((await verifyListing(file)).code).toBe(2);
  rmSync(folder, { recursive: true });
  expect(await octopii("backup", "verify", destination)).toMatchObject(unreadable);
  expect(await verifyListing(destination)).toMatchObject(unreadable);
  expect((await octopii("data", "scan", "ready", "--backup", destination)).code).toBe(0);
  expect(await octopii("data", "export", "-", "--backup", destination)).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("leaves out the replicated files"),
  });
}, 60_000);
