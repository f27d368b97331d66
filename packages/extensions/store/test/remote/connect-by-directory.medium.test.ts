import { cp, mkdtemp, readdir, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { connectAdmin, readOwnerFile } from "../../src/admin.ts";
import { connect, defineStore, type StartOptions, startNode } from "../../src/index.ts";
import { type Counter, defineCounter } from "./support.ts";

let root: string;
let directory: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "octopii-store-"));
  directory = join(root, "data");
  for (const name of ["HOME", "USERPROFILE"]) vi.stubEnv(name, join(root, "home"));
});
afterEach(async () => {
  vi.unstubAllEnvs();
  await rm(root, { recursive: true, force: true });
});

const start = (options: StartOptions = {}) => startNode(defineCounter(), { directory, ...options });

async function expectNoNode(directory: string): Promise<void> {
  await using client = connect<Counter>({ directory });
  const add = () => client.commands.add({ by: 1 }, { timeoutMs: 1_000 }).catch((error) => error);
  // A call whose timeout falls within a dial has the outcome `unknown`, so it may need another try.
  await expect.poll(add, { timeout: 20_000 }).toMatchObject({
    outcome: "failed",
    message: expect.stringContaining(`No node is running on ${directory}`),
  });
}

it("waits for the node, follows its restart, and needs nothing outside the directory", async () => {
  await using client = connect<Counter>({ directory, requestTimeoutMs: 60_000 });
  for (const count of [1, 2]) {
    const adding = client.commands.add({ by: 1 });
    await using _ = await start();
    expect(await adding).toBe(count);
  }
  expect(await readdir(root)).toEqual(["data"]);
});

it("grants admin rights, to the owner of the directory only", async () => {
  await using node = await start({ listenAddress: "127.0.0.1:0" });
  const admin = connectAdmin({ directory });
  onTestFinished(() => admin.close());
  await admin.edit([{ table: "counts", key: "n", value: 7 }]);
  expect(await node.queries.count()).toBe(7);
  const { address } = await readOwnerFile(directory);
  for (const name of process.platform === "win32" ? [] : ["owner.json", address])
    expect((await stat(join(directory, name))).mode & 0o777).toBe(0o600);
});

it("runs an internal command through every member, but not for an administrator", async () => {
  const app = defineStore({ name: "app", commands: { pay: { access: "internal", run: () => 1 } } });
  const cluster = "test";
  const authority = await createAuthority({ cluster });
  const authorities = authority.certificate;
  const members = [1, 2].map((id) => ({ id, address: "" }));
  for (const member of members) member.address = `127.0.0.1:${await reservePort()}`;
  const startMember = async (id: number) => {
    const issued = await issueNodeCertificate(authority, { cluster, nodeId: id, name: `n${id}` });
    const options = { id, cluster, members, credentials: { ...issued, authorities } };
    return startNode(app, { ...options, directory: join(root, `${id}`) });
  };
  await using _first = await startMember(1);
  await using _second = await startMember(2);
  const admin = await issueClientCertificate(authority, { cluster, name: "local", role: "admin" });
  const credentials = { ...admin, authorities };
  for (const { id, address } of members) {
    await using attached = connect<typeof app>({ directory: join(root, `${id}`) });
    expect(await attached.commands.pay()).toBe(1);
    await using remote = connect<typeof app>({ addresses: [address], credentials });
    await expect(remote.commands.pay()).rejects.toMatchObject({
      code: "OCTOPII_PERMISSION_DENIED",
    });
  }
}, 30_000);

it.each([false, true])("reaches no other node at a stale address (dev: %s)", async (dev) => {
  const options = { dev, listenAddress: `127.0.0.1:${await reservePort()}` };
  await (await start(options)).close();
  const copy = join(root, "copy");
  await cp(directory, copy, { recursive: true });
  await using other = await start({ ...options, directory: copy });
  await expectNoNode(directory);
  expect(await other.queries.count()).toBe(0);
});

it("does not reach the original from a copy of its directory", async () => {
  await using _ = await start();
  await cp(join(directory, "owner.json"), join(root, "copy", "owner.json"));
  await expectNoNode(join(root, "copy"));
});

it("rejects addresses or certificates together with a directory", () => {
  expect(() => connect({ directory, addresses: ["a:1"] })).toThrow("absent if directory is set");
  expect(() => connect({ directory, certificates: "a" })).toThrow("absent if directory is set");
});
