import { connect, createServer } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";
import { noopLogger } from "@octopii/common";
import { createNode } from "@octopii/core";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished } from "vitest";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";
import { writeClient } from "./support/lossy-node.ts";

const directory = temporaryDirectory();
const patiently = { timeout: 30_000 };

/** Forwards connections to `port` with a delay in each direction, and returns its own address. */
async function startRelay(port: number, delayMs: number): Promise<string> {
  const server = createServer((front) => {
    const back = connect(port, "127.0.0.1");
    for (const [from, to] of [
      [front, back],
      [back, front],
    ] as const) {
      from.on("data", (data) => setTimeout(() => to.write(data), delayMs));
      from.on("error", () => undefined);
      from.on("close", () => setTimeout(() => to.destroy(), delayMs));
    }
  });
  const own = await reservePort();
  server.listen(own, "127.0.0.1");
  onTestFinished(() => void server.close());
  return `127.0.0.1:${own}`;
}

/** Starts three voters. The node `slow.id` takes 100 ms to apply each command, or throws. */
async function startCluster(cluster: string, roundTripMs: number) {
  const authority = await createAuthority({ cluster });
  const slow = { id: 0, throws: false };
  const places = await Promise.all(
    [1, 2, 3].map(async (id) => {
      const port = await reservePort();
      return { id, port, address: await startRelay(port, roundTripMs / 2) };
    }),
  );
  const members = places.map(({ id, address }) => ({ id, address }));
  const nodes = await Promise.all(
    places.map(async ({ id, port }) => {
      const own = await issueNodeCertificate(authority, { cluster, nodeId: id, name: `n${id}` });
      const options = {
        cluster,
        id,
        members,
        transport: "tcp",
        listenAddress: `127.0.0.1:${port}`,
        directory: join(directory, `${cluster}-${id}`),
        credentials: {
          certificate: own.certificate,
          privateKey: own.privateKey,
          authorities: authority.certificate,
        },
      } as const;
      const apply = async (command: Uint8Array) => {
        if (slow.id === id && slow.throws) throw new Error("Broken.");
        if (slow.id === id) await sleep(100);
        return command;
      };
      const node = createNode(options, {
        stateMachine: { apply, query: () => new Uint8Array() },
        logger: noopLogger,
      });
      onTestFinished(() => {
        slow.id = 0;
        return node.close();
      });
      await node.start();
      return node;
    }),
  );
  const config = await writeClient(directory, cluster, authority, members);
  const status = (...args: string[]) => octopii("status", "--config", config, ...args);
  expect(await status("--voters", "3", "--timeout", "30")).toMatchObject({ code: 0 });
  const leader = nodes.find((node) => node.status().role === "leader");
  if (leader === undefined) throw new Error("The cluster has no leader.");
  const write = () => leader.propose(new Uint8Array(8), { timeoutMs: 30_000 });
  return { leader, follower: (leader.status().id % 3) + 1, slow, status, write };
}

it.each([0, 200])(
  "passes under constant writes with a round trip of %i ms",
  async (roundTripMs) => {
    const { status, write } = await startCluster(`busy-${roundTripMs}`, roundTripMs);
    const writes: Promise<unknown>[] = [];
    const timer = setInterval(() => writes.push(write()), 5);
    try {
      for (let round = 0; round < 3; round++) expect(await status()).toMatchObject({ code: 0 });
    } finally {
      clearInterval(timer);
      await Promise.all(writes);
    }
  },
);

it("fails until a voter has caught up", async () => {
  const { follower, slow, status, write } = await startCluster("voter", 0);
  slow.id = follower;
  await Promise.all(Array.from({ length: 600 }, write));
  expect(await status()).toMatchObject({
    code: 1,
    stdout: expect.stringContaining(`Voter ${follower} is still catching up. Do not stop`),
  });
  slow.id = 0;
  expect(await status("--timeout", "30")).toMatchObject({ code: 0 });
});

it("passes while a learner catches up", async () => {
  const { leader, follower, slow, status, write } = await startCluster("learner", 0);
  await leader.demote(follower);
  await expect.poll(async () => (await status("--voters", "2")).code, patiently).toBe(0);
  slow.id = follower;
  await Promise.all(Array.from({ length: 600 }, write));
  const { code, stdout } = await status("--json");
  expect(code).toBe(0);
  expect(JSON.parse(stdout).nodes[follower - 1].lag).toBeGreaterThan(100);
});

it("does not report a halted voter as lagging, so that its alarm can be ignored", async () => {
  const { follower, slow, status, write } = await startCluster("halted", 0);
  slow.id = follower;
  slow.throws = true;
  for (let count = 0; count < 5; count++) await write();
  expect(await status()).toMatchObject({ code: 1 });
  expect(await status("--ignore-alarm", "halted")).toMatchObject({ code: 0 });
});
