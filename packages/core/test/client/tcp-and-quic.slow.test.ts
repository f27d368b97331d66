import { randomBytes } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { connect, createNode, defineStateMachine, type Node } from "../../src/index.ts";

const requestTimeoutMs = 60_000;

const register = defineStateMachine({
  name: "register",
  state: { value: 0 },
  commands: {
    raise(state, value: number) {
      state.value = Math.max(state.value, value);
    },
  },
  queries: { read: ({ value }) => value },
});

describe.each(["tcp", "quic"] as const)("a client on %s", { timeout: 180_000 }, (transport) => {
  async function start() {
    const real = await createRealCluster();
    const locate = (id: number, name: string) => join(real.root, `${id}-${name}`);
    const nodes = await real.start((options) =>
      createNode(
        { ...options, transport, requestTimeoutMs },
        {
          stateMachine: register.create(),
          // The watchdog's limit is in wall time, which a busy machine can exceed.
          runContained: (run) => run(),
          allowLaneClients: true,
          onOffer: (offer) => offer.saveTo(locate(options.id, offer.name)),
          onRequest: (request) => request.sendFile(locate(options.id, request.name)),
        },
      ),
    );
    const { addresses, root } = real;
    const credentials = await real.issueClient();
    const client = await connect({ addresses, credentials, transport, requestTimeoutMs });
    onTestFinished(() => client.close());
    const findServingNode = () => nodes[addresses.indexOf(client.preferredAddress)] as Node;
    return { root, locate, nodes, client, findServingNode };
  }

  it("follows the writes of leaders' tasks, also after its member has closed", async () => {
    const { nodes, client, findServingNode } = await start();
    const values = register.live(client, "read");
    const raiseOnLeader = (candidates: Node[], value: number) => {
      for (const node of candidates) node.whileLeader(() => register.client(node).raise(value));
    };
    expect((await values.next()).value).toBe(0);
    raiseOnLeader(nodes, 1);
    expect((await values.next()).value).toBe(1);

    const next = values.next();
    const lost = findServingNode();
    await lost.close();
    const survivors = nodes.filter((node) => node !== lost);
    raiseOnLeader(survivors, 2);
    expect((await next).value).toBe(2);

    const last = values.next();
    await client.close();
    expect((await last).done).toBe(true);
  });

  it("completes 20,000 calls at once", { timeout: 600_000 }, async () => {
    const { client } = await start();
    const { raise, read } = register.client(client);
    // Only the deadline differs from the defaults, because the machine may be busy.
    const patient = { timeoutMs: 280_000 };
    const numbers = Array.from({ length: 20_000 }, (_, at) => at + 1);
    await Promise.all(numbers.map((value) => raise(value, patient)));
    const values = await Promise.all(numbers.map(() => read(undefined, patient)));
    expect(new Set(values)).toEqual(new Set([20_000]));
  });

  it("transfers a file with a chosen member, and with any that is left", async () => {
    const { root, locate, nodes, client, findServingNode } = await start();
    await vi.waitUntil(() => nodes.some((node) => node.isLeader), requestTimeoutMs);
    const content = randomBytes(1_000_000);
    const source = join(root, "source");
    await writeFile(source, content);
    async function sendAndFetch(chosen: number | "any", name: string): Promise<number> {
      const { member } = await client.shippingLane.sendFile(chosen, source, { name });
      await client.shippingLane.fetchFile(member, name, join(root, name));
      for (const path of [locate(member, name), join(root, name)])
        expect(content.equals(await readFile(path))).toBe(true);
      return member;
    }
    for (const { id } of nodes) expect(await sendAndFetch(id, `for-${id}`)).toBe(id);
    const lost = findServingNode();
    await lost.close();
    expect(await sendAndFetch("any", "for-any")).not.toBe(lost.id);
  });
});
