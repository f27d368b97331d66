import { keyValueStore, type StateMachine } from "@octopii/core";
import { createCluster, members } from "@octopii/test-helpers/simulated-cluster";
import { createHttpHandler } from "../src/index.ts";

/** Gives each node of a simulated cluster an HTTP handler, before the node starts. */
export function createHosts(createMachine: () => StateMachine = keyValueStore) {
  const { world, run, sleep, create, getProcess, agreeOnLeader } = createCluster(createMachine);
  const hosts = members.map(({ id }) => {
    const node = create(id);
    const { clock, scheduler } = getProcess(id);
    const handler = createHttpHandler(node, {}, { clock, scheduler });
    const get = async (path: string): Promise<string> => {
      const response = await run(handler.fetch(new Request(`http://localhost${path}`)));
      return `${response.status} ${await response.text()}`;
    };
    return { node, handler, get, sleep: (ms: number) => run(sleep(ms)) };
  });
  type Host = (typeof hosts)[number];
  /** Starts the nodes, and returns the leader followed by the other two. */
  const start = async (): Promise<[Host, Host, Host]> => {
    await run(Promise.all(hosts.map(({ node }) => node.start())));
    await agreeOnLeader();
    const sorted = hosts.toSorted((a, b) => Number(b.node.isLeader) - Number(a.node.isLeader));
    return sorted as [Host, Host, Host];
  };
  return { world, run, hosts: hosts as [Host, Host, Host], start };
}
