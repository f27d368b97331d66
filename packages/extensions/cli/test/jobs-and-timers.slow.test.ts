import { join } from "node:path";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";
import { coordination, topic, withCron } from "@octopii/coordination";
import { createTransport } from "@octopii/core";
import { createStoreNode, defineStore, type StoreNode } from "@octopii/store";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { afterAll, beforeAll, expect, it } from "vitest";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";
import { writeClient } from "./support/lossy-node.ts";

const directory = temporaryDirectory();
const cluster = "queues";
const hostile = "\u001b[2J\u009b\u202e";
const fired: unknown[] = [];
const wait = { timeout: 20_000 };
let isBroken = true;

function deliver(): void {
  if (isBroken) throw new Error(`Bounced ${hostile}`);
}

const base = defineStore({
  name: "queues",
  include: [coordination(), topic("events", { maxAgeMs: 60_000 })],
  commands: {
    set: ({ schedule }, [key, afterMs]: [string, number]) =>
      schedule({ key, afterMs }, "remind", { key, at: new Date(0) }),
    remind: (_context, input: { key: string }) => void fired.push(input.key),
  },
  jobs: { mail: { maxAttempts: 1, run: (_input: unknown) => deliver() } },
});
const store = withCron(base, {});
let node: StoreNode<typeof store>;
let config: string;

const run = (...args: string[]) => octopii(...args, "--config", config);
async function runJson(...args: string[]): Promise<Record<string, unknown>[]> {
  const { stdout } = await run(...args, "--json");
  return stdout.match(/.+/g)?.map((line) => JSON.parse(line)) ?? [];
}

beforeAll(async () => {
  const authority = await createAuthority({ cluster });
  const members = [{ id: 1, address: `127.0.0.1:${(await reservePorts(1))[0]}` }];
  config = await writeClient(directory, cluster, authority, members);
  const own = await issueNodeCertificate(authority, { cluster, nodeId: 1, name: "node-1" });
  const credentials = { ...own, authorities: authority.certificate };
  const options = {
    cluster,
    id: 1,
    members,
    directory: join(directory, "node"),
    tuning: { reconnectMaxMs: 10 },
  };
  const noop = (): void => undefined;
  const logger = { trace: noop, debug: noop, info: noop, warn: noop, error: noop };
  node = createStoreNode(store, options, {
    transport: await createTransport({ credentials }),
    logger,
  });
  await node.start();
});
afterAll(() => node.close());

it("lists, shows, retries and deletes dead letters", async () => {
  const ids = [await node.jobs.enqueue("mail", 1n), await node.jobs.enqueue("mail", hostile)];
  const [first, second] = ids as [string, string];
  await Promise.allSettled(ids.map((id) => node.jobs.wait(id)));
  expect((await run("jobs")).stdout).toMatch(/^type +failed +active.*\nmail +2 +0 .* no\n$/);
  const listed = await run("jobs", "list", "--state", "failed", "--limit", "1");
  expect(listed.stdout).toMatch(new RegExp(`\n${first} +mail +failed +1 .*Bounced \\\\u001b.*\n$`));
  expect(listed.stderr).toContain("Only the first 1 are shown");
  expect(await runJson("jobs", "list", "mail")).toMatchObject([
    { id: first, input: { $bigint: "1" } },
    { id: second, input: hostile },
  ]);
  const { stdout } = await run("jobs", "show", second);
  expect(stdout).toMatch(/^stack +at deliver \(.*\n {12}at /m);
  for (const character of "\u001b\u009b\u202e") expect(stdout).not.toContain(character);

  isBroken = false;
  expect(await run("jobs", "retry", "nope", first)).toMatchObject({
    code: 1,
    stdout: `"${first}" was retried.\n`,
    stderr: expect.stringContaining(
      '"nope" was not retried, because it is not a failed job, or a delayed one that may start. No job has this ID.',
    ),
  });
  await node.jobs.wait(first);
  expect((await run("jobs", "retry", first)).stderr).toContain("Its state is completed.");
  expect(await runJson("jobs", "delete", second)).toEqual([{ target: second, deleted: true }]);
  expect((await run("jobs", "show", second)).code).toBe(1);
  expect((await run("jobs", "list", "nope")).code).toBe(2);
});

it("retries all dead letters of a type", async () => {
  isBroken = true;
  const ids = [await node.jobs.enqueue("mail", 1), await node.jobs.enqueue("mail", 2)];
  await Promise.allSettled(ids.map((id) => node.jobs.wait(id)));
  isBroken = false;
  expect(await runJson("jobs", "retry", "mail")).toEqual([{ target: "mail", retried: 2 }]);
  await Promise.all(ids.map((id) => node.jobs.wait(id)));
  expect((await run("jobs", "retry", "mail")).stdout).toBe(
    '0 failed jobs of "mail" were retried.\n',
  );
});

it("starts delayed jobs early, and cancels and deletes jobs by type and state", async () => {
  const enqueue = () => node.jobs.enqueue("mail", 1, { delayMs: 3_600_000 });
  const change = async (...args: string[]) => (await run("jobs", ...args)).stdout;
  isBroken = false;
  const [first, second] = [await enqueue(), await enqueue()];
  await change("retry", first);
  await node.jobs.wait(first);
  expect(await change("retry", "mail", "--state", "delayed")).toMatch(/^1 delayed job of/);
  await node.jobs.wait(second);

  await Promise.all([enqueue(), enqueue()]);
  expect(await change("cancel", "mail", "--state", "waiting")).toMatch(/^0 waiting jobs/);
  expect(await change("cancel", "mail")).toBe('2 unfinished jobs of "mail" were cancelled.\n');
  expect(await change("delete", "mail")).toMatch(/^0 failed jobs/);
  expect(await change("delete", "mail", "--state", "cancelled")).toMatch(/^2 cancelled jobs/);
  expect((await run("jobs", "delete", "mail", "--state", "waiting")).code).toBe(2);
  expect((await run("jobs", "delete", "nope", "--state", "failed")).stderr).toContain(
    "no job named",
  );
});

it("lists the jobs of a group", async () => {
  const enqueue = (group: string) => node.jobs.enqueue("mail", 1, { group });
  const ids = [await enqueue("acme"), await enqueue("acme"), await enqueue("other")];
  await Promise.all(ids.map((id) => node.jobs.wait(id)));
  const listed = await runJson("jobs", "list", "--group", "acme");
  expect(listed.map(({ id }) => id)).toEqual(ids.slice(0, 2));
  expect(await runJson("jobs", "list", "mail", "--group", "acme", "--state", "failed")).toEqual([]);
});

it("pauses a job type, cancels a job, and resumes the others", async () => {
  isBroken = false;
  await run("jobs", "pause", "mail");
  const [kept, dropped] = [await node.jobs.enqueue("mail", 1), await node.jobs.enqueue("mail", 2)];
  expect(await runJson("jobs")).toMatchObject([{ isPaused: true, counts: { waiting: 2 } }]);
  await run("jobs", "cancel", dropped);
  await run("jobs", "resume", "mail");
  await node.jobs.wait(kept);
  await expect(node.jobs.wait(dropped)).rejects.toThrow("was cancelled");
});

it("lists, shows, cancels, pauses and runs timers", async () => {
  await node.commands.set(["soon", 3_600_000]);
  await node.commands.set([hostile, 1e16]);
  expect((await run("timers", "list")).stdout).toMatch(
    /^key +command +due.*\nsoon +remind +\d{4}-.*"\$date".*\n\\u001b\S+ +remind +\d{17} /,
  );
  expect(await runJson("timers", "list", "remind", "--within", "7200")).toMatchObject([
    { key: "soon" },
  ]);
  expect((await run("timers", "show", "soon")).stdout).toMatch(/^command +remind$/m);
  await run("timers", "cancel", hostile);
  await run("timers", "pause", "remind");
  await run("timers", "retry", "soon");
  expect((await run("timers")).stdout).toMatch(/^remind +1 +\S+ +paused$/m);
  expect(fired).toEqual([]);
  await run("timers", "resume", "remind");
  await expect.poll(() => fired, wait).toEqual(["soon"]);
  expect((await run("timers", "show", "soon")).code).toBe(1);
});

it("refuses to pause the timers of leases, locks, topics and cron", async () => {
  const names = ["leaseExpire", "leaseCheckpoint", "lockGrant", "topic.events.trim", "cronTick"];
  for (const name of names)
    expect(await run("timers", "pause", name)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(`The timers of ${name} are protected`),
    });
});

it("does not bring back a released lock with an import", async () => {
  const lease = await node.commands.leaseGrant(60_000);
  await node.commands.lockEnqueue({ name: "old", lease, value: "" });
  const [backup, file] = [join(directory, "backup"), join(directory, "rows.jsonl")];
  await node.backup(backup);
  expect((await runJson("data", "export", "-")).map(({ table }) => table)).not.toContain("leases");
  await octopii("data", "export", file, "leases", "lockHolders", "--backup", backup);
  await node.commands.leaseRevoke(lease);

  const imported = await run("data", "import", file);
  expect((await node.queries.lockHolder("old")).claim).toBeUndefined();
  expect(imported).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/line 2: leases is a system table/),
  });
  const edited = await run("data", "set", "lockHolders", '["old"]', '{"token":1}');
  expect(edited.stderr).toContain("is a system table");
});

it.for(["jobs", "timers"])("suggests a subcommand of %s", async (group) => {
  expect((await run(group, "lst")).stderr).toContain("(did you mean list?)");
});
