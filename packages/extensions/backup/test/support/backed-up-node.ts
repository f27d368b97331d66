/** A node in a process of its own. Its messages are "isolate", "heal", or a number to write. */

import { subscribe } from "node:diagnostics_channel";
import { Socket } from "node:net";
import { noopLogger } from "@octopii/common";
import { createNode, keyValueClient, keyValueStore } from "@octopii/core";
import { continuousBackup } from "../../src/index.ts";

/** A message to the parent process. */
export type NodeReport =
  | { readonly index: number; readonly state: string }
  | { readonly leaderId: number; readonly term: number };

const { s3Port, ...options } = JSON.parse(process.argv[2] as string);
const report = (message: NodeReport): void => void process.send?.(message);

// A firewall would need root, and a proxy cannot tell which node has dialed.
const sockets = new Set<Socket>();
let isIsolated = false;
function track(socket: Socket): void {
  if (socket.remotePort === s3Port) return;
  sockets.add(socket.once("close", () => sockets.delete(socket)));
  if (isIsolated) setImmediate(() => socket.destroy());
}
subscribe("net.server.socket", (message) => track((message as { socket: Socket }).socket));
const { connect } = Socket.prototype;
Socket.prototype.connect = function (this: Socket, ...args: unknown[]) {
  return Reflect.apply(
    connect,
    this.once("connect", () => track(this)),
    args,
  );
};

const machine = keyValueStore();
const apply: typeof machine.apply = (command, context) => {
  const result = machine.apply(command, context);
  report({ index: context.index, state: machine.entries().join(" ") });
  return result;
};
const node = createNode(options, {
  stateMachine: { ...machine, apply },
  continuousBackup,
  logger: noopLogger,
  onEvent: (event) => {
    if (event.type === "role" && event.role === "leader")
      report({ leaderId: options.id, term: event.term });
  },
});
process.on("message", (message) => {
  if (typeof message === "number") {
    const written = keyValueClient(node).put(`key ${message % 7}`, Buffer.from(`${message}`));
    // A write may fail during a fault. The parent sees those that commit.
    return void written.catch(() => undefined);
  }
  isIsolated = message === "isolate";
  if (isIsolated) for (const socket of sockets) socket.destroy();
});
process.on("disconnect", () => process.exit());
await node.start();
