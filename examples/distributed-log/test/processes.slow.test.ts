import { setTimeout as sleep } from "node:timers/promises";
import { type Client, isRetryable } from "@octopii/core";
import { createServiceClient } from "@octopii/rpc";
import { expect, it, onTestFinished } from "vitest";
import { retry } from "../src/failover.ts";
import { metadata } from "../src/metadata.ts";
import { logService, type Position, segmentService } from "../src/services.ts";
import { maxSegmentEntries } from "../src/settings.ts";
import { eventually, startCluster } from "./cluster.ts";

const timeout = 300_000;
const patiently = { timeoutMs: 60_000 };
const partition = "orders";
const format = ({ segment, index }: Position, text: string) => `${segment}:${index} ${text}`;
const isTransient = (error: unknown) => isRetryable(error, true);
const unique = <Item>(items: Item[]) => [...new Set(items)];

async function listHolders(client: Client, number: number) {
  const holders = await metadata.client(client).listHolders({ partition, number }, patiently);
  return holders.map(({ node }) => node);
}

async function getOpenSegment(client: Client) {
  const open = await metadata.client(client).getOpenSegment(partition, patiently);
  if (open === undefined) throw new Error("The partition has no segment.");
  return { number: open.id.number, owner: open.owner.node };
}

/** Reads the partition from its start, up to the line `last`. */
function readUpTo(client: Client, last: string | undefined) {
  const log = createServiceClient(client, logService);
  return retry(async () => {
    const lines: string[] = [];
    for await (const { position, text } of log.read({ partition, consumer: "audit" })) {
      lines.push(format(position, text));
      if (lines.at(-1) === last) break;
    }
    return lines;
  }, isTransient);
}

async function append(client: Client, text: string) {
  const log = createServiceClient(client, logService);
  return format(await retry(() => log.append({ partition, text }), isTransient), text);
}

/** Appends one entry after another, and records each acknowledgement as a consumer prints it. */
function startProducer(client: Client, name: string) {
  const log = createServiceClient(client, logService);
  const acknowledged: string[] = [];
  const stopping = new AbortController();
  async function produce() {
    while (!stopping.signal.aborted) {
      const text = `${name}-${acknowledged.length}`;
      const { signal } = stopping;
      const position = await log.append({ partition, text }, { signal }).catch(() => null);
      if (position !== null) acknowledged.push(format(position, text));
      // Limits the load on the nodes, which are real processes. It waits for no result.
      await sleep(100);
    }
  }
  const running = produce();
  async function stop() {
    stopping.abort();
    await running;
  }
  onTestFinished(stop);
  return { acknowledged, stop };
}

it("loses no acknowledged entry while nodes pause, crash and join", { timeout }, async () => {
  const { client, run, getNode, start } = await startCluster();
  const consumer = run("client", "consume", partition, "billing");
  const producers = ["ada", "bob"].map((name) => startProducer(client, name));
  const listAcknowledged = () => producers.flatMap(({ acknowledged }) => acknowledged);
  async function waitForWrites() {
    const target = listAcknowledged().length + maxSegmentEntries;
    await eventually(() => listAcknowledged().length).toBeGreaterThan(target);
  }
  await eventually(() => consumer.lines.length).toBeGreaterThan(maxSegmentEntries);

  if (process.platform === "win32") console.warn("No node is paused: Windows has no SIGSTOP.");
  else {
    const { owner } = await getOpenSegment(client);
    getNode(owner).child.kill("SIGSTOP");
    await waitForWrites();
    getNode(owner).child.kill("SIGCONT");
    await waitForWrites();
  }

  await getNode((await getOpenSegment(client)).owner).kill();
  await waitForWrites();
  await Promise.all([1, 2, 3].map((id) => getNode(id).kill()));
  await consumer.kill();
  await Promise.all(producers.map(({ stop }) => stop()));
  await Promise.all([1, 2, 3, 4].map((id) => start(id, 4)));
  const resumed = run("client", "consume", partition, "billing");
  await eventually(
    async () => (await client.status(client.preferredAddress)).members,
  ).toMatchObject([1, 2, 3, 4].map((id) => ({ id, membership: "voter" })));

  const lines = await readUpTo(client, await append(client, "restarted"));
  for (const { acknowledged } of producers)
    expect(lines.filter((line) => acknowledged.includes(line))).toEqual(acknowledged);
  const listConsumed = () => unique([...consumer.lines, ...resumed.lines]);
  await eventually(() => listConsumed().slice(0, lines.length)).toEqual(lines);
  expect(resumed.lines).not.toContain(lines[0]);
  await resumed.kill();

  const recent: string[] = [];
  while (recent.length < 8 * maxSegmentEntries)
    recent.push(...(await Promise.all([1, 2, 3, 4, 5].map(() => append(client, "grown")))));
  const segments = recent.map((line) => Number.parseInt(line, 10));
  const holders = await Promise.all(segments.map((number) => listHolders(client, number)));
  // An even share is a quarter.
  expect(holders.filter(([owner]) => owner === 4).length).toBeGreaterThan(recent.length / 10);
  const all = await readUpTo(client, await append(client, "end"));
  expect(all).toEqual(expect.arrayContaining(recent));

  getNode(4).child.kill("SIGTERM");
  expect(await getNode(4).exitCode).toBe(process.platform === "win32" ? null : 0);
});

it("keeps copied segments after a lost disk, and reports the others", { timeout }, async () => {
  const { client, run, getNode, wipe } = await startCluster();
  const log = createServiceClient(client, logService);
  const producer = run("client", "produce", partition);
  producer.child.stdin.end("tea\n".repeat(3 * maxSegmentEntries + 1));
  expect(await producer.exitCode).toBe(0);
  const open = await getOpenSegment(client);
  const copied = producer.lines.filter((line) => !line.startsWith(`${open.number}:`));
  async function waitForCopies() {
    for (let number = 0; number < open.number; number++)
      await eventually(async () => (await listHolders(client, number)).length).toBeGreaterThan(1);
  }
  await waitForCopies();

  // While the owner is down, producers continue, and consumers wait at its segment.
  await getNode(open.owner).kill();
  const later = await append(client, "later");
  const waiting = run("client", "consume", partition, "billing");
  await eventually(() => waiting.errors.join()).toContain(`Start node ${open.owner}.`);
  expect(waiting.lines).toEqual(expect.arrayContaining(copied));

  await wipe(open.owner);
  expect(await waiting.exitCode).toBe(1);
  expect(waiting.errors.at(-1)).toContain(`Segment ${open.number} of orders was on a lost disk`);
  expect(waiting.lines).not.toContain(later);
  const seek = run("client", "seek", partition, "billing", String(open.number + 1));
  expect(await seek.exitCode).toBe(0);
  const resumed = run("client", "consume", partition, "billing");
  await eventually(() => resumed.lines).toContain(later);

  // The two nodes shared a segment, which survives only if it was copied again.
  await waitForCopies();
  await wipe((open.owner % 3) + 1);
  expect(await readUpTo(client, copied.at(-1))).toEqual(expect.arrayContaining(copied));

  // A client can neither forge a seal nor change the metadata.
  await expect(log.append({ partition, text: "" })).rejects.toThrow(/text/);
  const denied = { code: expect.stringContaining("PERMISSION_DENIED") };
  const opening = createServiceClient(client, segmentService).open({ partition, number: 0 });
  await expect(opening).rejects.toMatchObject(denied);
  const registering = metadata.client(client).register({ node: 1, logId: "forged" });
  await expect(registering).rejects.toMatchObject(denied);
});
