// A worker of node:cluster that starts one kind of node, and reports each step to the primary.
import { once } from "node:events";
import { Readable } from "node:stream";
import { createAuthority, identifyForCluster, issueNodeCertificate } from "@octopii/certificates";
import { getErrorCode, noopLogger } from "@octopii/common";
import { createNode, defineStateMachine } from "@octopii/core";
import { startRaftServer } from "@octopii/raft-server";
import { systemClock } from "@octopii/system";
import { createTcpTransport } from "@octopii/transport-tcp";
import { defineStore, openStore, startNode } from "../../src/index.ts";

const { KIND: kind, DIRECTORY: directory = "", ADDRESS: address = "", SPEED = "1" } = process.env;
const report = (message: unknown) => void process.send?.(message);
const cluster = "development";
const member = { cluster, id: 1, members: [{ id: 1, address }], directory };
const dependencies = {
  clock: { wallTime: () => systemClock.wallTime(), now: () => systemClock.now() * Number(SPEED) },
  logger: {
    ...noopLogger,
    warn(_fields: object, message?: string) {
      if (message?.startsWith("Waiting for the previous process")) report("waiting");
    },
  },
};
const shop = defineStore({ name: "shop", commands: { ping: () => "pong" } });
const closeRequested = once(process, "message");

async function start(): Promise<{ close(): Promise<void> }> {
  if (kind === "startNode") return startNode(shop, { directory }, dependencies);
  if (kind === "openStore") {
    const store = openStore(shop, { directory }, dependencies);
    await store.start();
    await store.commands.ping();
    return store;
  }
  if (kind === "createNode") {
    const machine = defineStateMachine({ name: "shop", state: {}, commands: {}, queries: {} });
    const node = createNode(
      {
        ...member,
        listenAddress: process.env.LISTEN ?? address,
        dev: true,
        certificates: `${directory}/tls`,
      },
      { ...dependencies, stateMachine: machine.create() },
    );
    void closeRequested.then(() => node.close());
    await node.start();
    return node;
  }
  const authority = await createAuthority({ cluster });
  const own = await issueNodeCertificate(authority, { cluster, nodeId: 1, name: "worker" });
  const transport = createTcpTransport({
    credentials: { ...own, authorities: authority.certificate },
    identify: identifyForCluster({ cluster }),
  });
  const stateMachine = {
    apply: (entries: readonly unknown[]) => entries,
    snapshot: () => Readable.from([]),
    restore: async () => undefined,
  };
  return startRaftServer(member, { ...dependencies, transport, stateMachine });
}

try {
  const running = await start();
  report("started");
  await closeRequested;
  await running.close();
} catch (error) {
  report(`${getErrorCode(error)}: ${error}`);
}
