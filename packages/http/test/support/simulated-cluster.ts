import { createNode, keyValueStore, type Node, type StateMachine } from "@octopii/core";
import { createSimulation } from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import { createHttpHandler } from "../../src/index.js";

const members = [1, 2, 3].map((id) => ({ id, address: `n${id}:7000` }));

/** Creates three nodes with HTTP handlers in a simulated world, without starting them. */
export async function createSimulatedCluster(
  createStateMachine: (id: number) => StateMachine = () => keyValueStore(),
) {
  await prepareWalrus();
  const world = createSimulation({ seed: 1, transport: { idleTimeoutMs: 1_000 } });
  const run = <T>(promise: Promise<T>): Promise<T> => world.runUntilSettled(promise);
  const hosts = members.map(({ id }) => {
    const identity = { name: `n${id}`, cluster: "test", nodeId: id };
    const { clock, scheduler, random, fileSystem, transport } = world.process(`n${id}`, {
      identity,
    });
    const node: Node = createNode(
      { id, cluster: "test", directory: "/data", members, tickMs: 20 },
      { stateMachine: createStateMachine(id), clock, scheduler, random, fileSystem, transport },
    );
    const handler = createHttpHandler(node, {}, { clock, scheduler });
    const get = async (path: string): Promise<string> => {
      const response = await run(handler.fetch(new Request(`http://localhost${path}`)));
      return `${response.status} ${await response.text()}`;
    };
    const sleep = (ms: number) => run(new Promise<void>((done) => scheduler.setTimer(ms, done)));
    return { node, handler, get, sleep };
  });
  type Host = (typeof hosts)[number];
  /** Starts the nodes, and returns the leader followed by the other two. */
  const start = async (): Promise<[Host, Host, Host]> => {
    await run(Promise.all(hosts.map(({ node }) => node.start())));
    await world.runUntil(() => hosts.every(({ node }) => node.leader !== null));
    const sorted = hosts.toSorted((a, b) => Number(b.node.isLeader) - Number(a.node.isLeader));
    return sorted as [Host, Host, Host];
  };
  return { world, run, hosts: hosts as [Host, Host, Host], start };
}
