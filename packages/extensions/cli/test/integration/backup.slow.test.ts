import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { expect, it, onTestFinished, vi } from "vitest";
import { temporaryDirectory } from "../support/directories.ts";
import { octopii } from "../support/in-process.ts";
import { checkBuild, start } from "../support/program.ts";
import { createSingleNode } from "../support/single-node.ts";

const directory = temporaryDirectory();

it("backs up a node, verifies the file and restores it", { timeout: 120_000 }, async () => {
  checkBuild();
  const node = await createSingleNode(directory);
  const path = (name: string): string => join(directory, name);
  writeFileSync(path("client.pem"), node.client.certificate);
  writeFileSync(path("client.key"), node.client.privateKey);
  const client = {
    cluster: "lone",
    addresses: [`127.0.0.1:${node.port}`],
    certificate: "client.pem",
    privateKey: "client.key",
    authorities: "authority.pem",
  };
  writeFileSync(path("client.json"), JSON.stringify(client));
  const options = ["--config", path("client.json"), "--timeout", "60"];
  const startNode = async (config: string, ready: RegExp) => {
    const run = start(["node", "--config", config]);
    const stop = async (): Promise<void> => {
      run.child.kill("SIGTERM");
      await run.ended;
    };
    onTestFinished(stop);
    await run.seen(ready);
    return stop;
  };
  const stop = await startNode(node.configure("old", {}), /Node started/);
  await octopii("kv", "put", "colour", "green", ...options);
  const taken = await octopii("backup", path("a.backup"), "--json", ...options);
  expect(taken).toMatchObject({ code: 0, stderr: "" });
  const { size, mode } = statSync(path("a.backup"));
  expect([size, mode & 0o777]).toEqual([JSON.parse(taken.stdout).bytes, 0o600]);
  const piped = start(["backup", "-", ...options]);
  expect(await piped.ended).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^OCTOSNAP.*green/s),
    stderr: expect.stringContaining("Wrote a backup of cluster lone"),
  });
  await octopii("kv", "put", "colour", "red", ...options);
  await stop();

  expect((await octopii("backup", "verify", path("a.backup"), "--json")).stdout).toBe(taken.stdout);
  const config = node.configure("new", { directory: "new", backup: "./continuous" });
  writeFileSync(path("b.backup"), readFileSync(path("a.backup")).subarray(0, -1));
  for (const args of [
    ["backup", "verify"],
    ["restore", "--config", config],
  ])
    expect(await octopii(...args, path("b.backup"))).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("is corrupt at offset"),
    });
  expect(readdirSync(path("new"))).toEqual(["node.json"]);
  expect(await octopii("restore", path("a.backup"), "--config", config)).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/revoked after this backup are valid again.*certs revoke"/),
  });
  expect((await octopii("restore", path("a.backup"), "--config", config)).code).toBe(2);
  const privateKey = await generateIdentity();
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("OCTOPII_BACKUP_PUBLIC_KEY", await identityToRecipient(privateKey));
  const stopNew = await startNode(config, /Backup snapshot written/);
  expect((await octopii("kv", "get", "colour", ...options)).stdout).toContain("green");
  await octopii("kv", "put", "colour", "blue", ...options);
  await stopNew();

  const destination = path("continuous");
  const [{ ranges }] = JSON.parse((await octopii("backup", "list", destination, "--json")).stdout);
  expect((await octopii("backup", "verify", destination)).stderr).toContain("is encrypted");
  vi.unstubAllEnvs();
  vi.stubEnv("OCTOPII_BACKUP_PRIVATE_KEY", privateKey);
  const verified = await octopii("backup", "verify", destination, "--json");
  expect(JSON.parse(verified.stdout)).toMatchObject({ revision: ranges[0].to.revision });
  for (const time of ["2030-01-31T12:00", "2030-02-30T12:00Z"])
    expect((await octopii("backup", "verify", destination, "--at", time)).code).toBe(2);
  expect((await octopii("backup", "verify", path("a.backup"), "--at-revision", "1")).code).toBe(2);
  expect((await octopii("data", "watch", "kv", "--at-revision", "1", ...options)).code).toBe(2);
  const past = node.configure("past", { directory: "past" });
  // The application's own folder does not prevent a restore.
  mkdirSync(path("past/files"), { recursive: true });
  const moment = ["--at-revision", String(ranges[0].to.revision - 1)];
  expect((await octopii("restore", destination, ...moment, "--config", past)).code).toBe(0);
  expect(readdirSync(path("past"))).toEqual(expect.arrayContaining(["files", "node.json"]));
  await startNode(past, /Node started/);
  expect((await octopii("kv", "get", "colour", ...options)).stdout).toContain("green");
});

it("waits for a quorum only as long as --timeout", { timeout: 60_000 }, async () => {
  checkBuild();
  const node = await createSingleNode(join(directory, "minority"));
  const path = (name: string): string => join(node.directory, name);
  const address = `127.0.0.1:${node.port}`;
  const members = [
    { id: 1, address },
    { id: 2, address: `127.0.0.1:${await reservePort()}` },
  ];
  const run = start(["node", "--config", node.configure("node", { members })]);
  await run.seen(/Node started/);
  writeFileSync(path("client.pem"), node.client.certificate);
  writeFileSync(path("client.key"), node.client.privateKey);
  const files = {
    certificate: "client.pem",
    privateKey: "client.key",
    authorities: "authority.pem",
  };
  const config = path("client.json");
  writeFileSync(config, JSON.stringify({ cluster: "lone", addresses: [address], ...files }));
  const startedAt = performance.now();
  const { code } = await octopii("backup", path("a.backup"), "--config", config, "--timeout", "1");
  expect(code).toBe(1);
  // The default timeout.
  expect(performance.now() - startedAt).toBeLessThan(10_000);
  run.child.kill("SIGTERM");
  await run.ended;
});
