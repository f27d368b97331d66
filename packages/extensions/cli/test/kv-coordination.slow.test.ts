import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";
import { type LossyNode, openLossyNode } from "./support/lossy-node.ts";

const directory = temporaryDirectory();
let node: LossyNode;

beforeAll(async () => {
  node = await openLossyNode(directory);
});
afterAll(() => node?.close());

const kv = (line: string, ...args: string[]): ReturnType<typeof octopii> =>
  octopii("kv", ...line.split(" "), ...args, "--config", node.config);
const getRevision = async (line: string): Promise<number> =>
  JSON.parse((await kv(`${line} --json`)).stdout).revision;
const notMet = { code: 1, stderr: expect.stringContaining("does not meet the condition") };

describe("compare-and-swap", () => {
  it("writes only if the value matches", async () => {
    expect(await kv("put colour red --if-value green")).toMatchObject(notMet);
    await kv("put colour green");
    // A revision has 16 digits after a restore.
    expect(await kv(`put colour red --if-revision ${2 ** 52}`)).toMatchObject(notMet);
    expect(await kv("put colour red --if-value green")).toMatchObject({ code: 0 });
    expect(await kv("put colour blue --if-value green")).toMatchObject(notMet);
    expect(await kv("del colour --if-value green")).toMatchObject(notMet);
    expect(await kv("del colour --if-value red")).toMatchObject({ code: 0 });
    expect(await kv("get colour")).toMatchObject({ code: 1 });
  });

  it("writes only if the revision matches", async () => {
    const revision = await getRevision("put owner ada --if-revision 0");
    expect(await kv("put owner bob --if-revision 0")).toMatchObject(notMet);
    expect(await getRevision("get owner")).toBe(revision);
    expect(await kv(`put owner eve --if-revision ${revision}`)).toMatchObject({ code: 0 });
    expect(await kv(`del owner --if-revision ${revision}`)).toMatchObject(notMet);
    expect((await kv("get owner")).stdout).toBe("eve");
  });

  it("succeeds if the response is lost", async () => {
    node.dropResponses(1);
    expect(await kv("put first 1 --if-revision 0")).toMatchObject({ code: 0 });
  });
});

it("watches a prefix, and sees a key with a TTL expire", async () => {
  const start = await getRevision("put other 1");
  const watching = kv(`watch w/ --after-revision ${start} --count 2`);
  await kv("put other 2");
  const revision = await getRevision("put w/session 42 --ttl 2");
  const { code, stdout } = await watching;
  expect(stdout).toMatch(
    new RegExp(`^${revision}\\.\\S+ put "w/session" "42"\n\\S+ del "w/session"\n$`),
  );
  expect(code).toBe(0);
  const resumed = await kv(`watch w/ --after-revision ${revision} --count 1 --json`);
  expect(JSON.parse(resumed.stdout)).toMatchObject({ key: "w/session", value: null });
});

it("rejects an oversized key or lock name as invalid input", async () => {
  const long = "k".repeat(2_000);
  expect(await kv(`put ${long} 1`)).toMatchObject({ code: 2 });
  expect(await octopii("lock", "--config", node.config, long, "true")).toMatchObject({ code: 2 });
});

it("replaces a value that would not fit in a log entry beside the new one", async () => {
  const file = join(directory, "large");
  writeFileSync(file, new Uint8Array(8_500_000));
  await node.client.commands.kvPut(
    { key: "large", value: readFileSync(file) },
    { timeoutMs: 60_000 },
  );
  const { stdout } = await kv("put large --json --timeout 60 --file", file);
  expect(Object.keys(JSON.parse(stdout))).toEqual(["key", "bytes", "revision"]);
}, 120_000);

it("revokes the lease of a put whose condition is not met", async () => {
  const revision = await getRevision("put taken 1");
  const leases = node.client.watch("leases", { afterRevision: revision });
  expect(await kv("put taken 2 --if-revision 0 --ttl 3600")).toMatchObject(notMet);
  const { key } = (await leases.next()).value;
  await leases.return?.();
  await expect(node.client.commands.leaseKeepAlive(key)).rejects.toMatchObject({
    code: "LEASE_NOT_FOUND",
  });
});

it("resumes a watch within a revision", async () => {
  const success = ["m/a", "m/b"].map((put) => ({ put, value: "1" }));
  const { revision } = await node.client.commands.kvTransaction({ success });
  const first = await kv(`watch m/ --after-revision ${revision - 1} --count 1 --json`);
  const { stdout } = await kv(`watch m/ --after ${JSON.parse(first.stdout).position} --count 1`);
  expect(stdout).toMatch(new RegExp(`^${revision}\\.\\S+ put "m/b" "1"\n$`));
  expect(await kv("watch m/ --after m/a")).toMatchObject({ code: 2 });
});
