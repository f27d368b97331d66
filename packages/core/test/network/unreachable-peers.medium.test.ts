import { noopLogger } from "@octopii/common";
import type { Logger, Transport } from "@octopii/interfaces";
import { members } from "@octopii/test-helpers/simulated-cluster";
import { createSimulation } from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import { createClient, keyValueClient, keyValueStore, type Node } from "../../src/index.ts";
import { adminIdentity, bytes, createIdentity, createTestNode } from "../support/nodes.ts";

beforeAll(() => prepareWalrus());

/** Records warnings and info lines about peers as `level peer message: cause`. */
function createLog(): { lines: string[]; logger: Logger } {
  const lines: string[] = [];
  const record =
    (level: string): Logger["warn"] =>
    ({ peer, cause = "" }, message) => {
      if (peer !== undefined) lines.push(`${level} ${peer} ${message}: ${cause}`);
    };
  return { lines, logger: { ...noopLogger, warn: record("warn"), info: record("info") } };
}

const unresolved = (address: string) => new Error(`Cannot resolve ${address}.`);

/** Starts three nodes. A dial fails with the error that `network.fail` returns, if any. */
async function start(fail: (from: number, address: string) => Error | null) {
  const world = createSimulation({ seed: 1, transport: { idleTimeoutMs: 1_000 } });
  const network = { fail };
  const logs = members.map(createLog);
  const wrap = (from: number, inner: Transport): Transport => ({
    listen: (options) => inner.listen(options),
    close: () => inner.close(),
    connect: (address, options) => {
      const error = network.fail(from, address);
      return error === null ? inner.connect(address, options) : Promise.reject(error);
    },
  });
  const nodes = members.map(({ id }) => {
    const process = world.process(`n${id}`, createIdentity(id));
    const dependencies = {
      transport: wrap(id, process.transport),
      logger: logs[id - 1]?.logger ?? noopLogger,
    };
    return createTestNode(process, id, keyValueStore(), [], {}, dependencies);
  }) as [Node, Node, Node];
  await world.runUntilSettled(Promise.all(nodes.map((node) => node.start())));
  const { clock, scheduler, random, transport } = world.process("client", adminIdentity);
  const client = createClient(
    { addresses: members.map(({ address }) => address) },
    { clock, scheduler, random, transport: wrap(0, transport) },
  );
  const getFailure = (call: Promise<unknown>) =>
    world.runUntilSettled(call.then(String, (error: Error) => error.message));
  return { world, nodes, client, network, logs: logs.map(({ lines }) => lines), getFailure };
}

const betweenMembers = (from: number, address: string) => (from === 0 ? null : unresolved(address));
const getErrors = (node: Node) => node.status().members.map((one) => one.connectionError);

describe("an unreachable peer", () => {
  it("appears with its cause in the log and in the status until it is reachable", async () => {
    const { world, nodes, network, logs } = await start(betweenMembers);
    await world.runFor(10_000);
    expect(getErrors(nodes[0])).toEqual([
      null,
      "Cannot resolve n2:7000.",
      "Cannot resolve n3:7000.",
    ]);
    network.fail = () => null;
    await world.runUntil(() => nodes.flatMap(getErrors).every((error) => error === null));
    expect(logs[0]?.filter((line) => line.includes(" 2 "))).toEqual([
      "warn 2 Peer is unreachable: Cannot resolve n2:7000.",
      "info 2 Peer is reachable again: ",
    ]);
  });

  it("is redialed by a follower that has nothing to send to it", async () => {
    const { world, nodes, network } = await start(() => null);
    await world.runUntil(() => nodes.every((node) => node.leader !== null));
    const [first, second] = nodes.filter((node) => !node.isLeader) as [Node, Node];
    network.fail = betweenMembers;
    await world.runUntilSettled(second.close());
    await world.runFor(10_000);
    expect(getErrors(first)[second.id - 1]).toBe(`Cannot resolve n${second.id}:7000.`);
  });

  it("reports a rejected certificate in the status", async () => {
    const details = { rejection: { by: "local", reason: "certificate expired" } };
    const { world, nodes } = await start(() => Object.assign(new Error("rejected"), { details }));
    await world.runFor(1_000);
    expect(getErrors(nodes[0])[1]).toMatch(/identity of node 2 at n2:7000: certificate expired/);
  });

  describe.each(["embedded", "remote"])("is named in the error of an %s caller", (kind) => {
    it.each([130, 1_000, 1_025, 10_000])("with a timeout of %i ms", async (timeoutMs) => {
      const { nodes, client, getFailure } = await start(betweenMembers);
      const caller = kind === "remote" ? client : nodes[0];
      const store = keyValueClient(caller);
      for (const call of [
        () => store.put("a", bytes("b"), { timeoutMs }),
        () => store.get("a", { timeoutMs }),
        () => caller.openSession({ timeoutMs }),
        () => caller.addLearner(4, "n4:7000", { timeoutMs }),
      ])
        expect
          .soft(await getFailure(call()), String(call))
          .toMatch(/Node \d cannot reach node (\d) at n\1:7000: Cannot resolve n\1:7000/);
    });
  });

  it("is named when a learner with a mistyped address cannot be promoted", async () => {
    const { world, client, getFailure } = await start((_from, address) =>
      address.startsWith("typo") ? unresolved(address) : null,
    );
    await world.runUntilSettled(client.addLearner(4, "typo:7000"));
    expect(await getFailure(client.promote(4))).toContain("Cannot resolve typo:7000.");
  });

  it("is named with every other member when a client reaches none", async () => {
    const { client, getFailure } = await start((_from, address) => unresolved(address));
    const message = await getFailure(client.propose(bytes("a")));
    for (const { address } of members) expect(message).toContain(`Cannot resolve ${address}.`);
  });
});
