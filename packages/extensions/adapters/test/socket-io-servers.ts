import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { createStoreNode, defineStore } from "@octopii/store";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { Server, type Socket as ServerSocket } from "socket.io";
import { expect, onTestFinished, vi } from "vitest";
import { events } from "../src/events.js";
import { type AdapterBackend, adapters } from "../src/index.js";
import { createAdapter } from "../src/socket-io/index.js";
import type { AdapterOptions } from "../src/types.js";
import { connectClient, type TestClient } from "./connect-client.js";

export const until = (check: () => unknown) => vi.waitFor(check, { timeout: 60_000, interval: 5 });
export const count = (length: number, from = 0) => Array.from({ length }, (_, n) => from + n);

export async function start(options?: AdapterOptions) {
  const store = defineStore({ name: "chat", include: [adapters(options)] });
  const cluster = await createRealCluster({ size: 1 });
  const [node = expect.unreachable()] = await cluster.start((own) =>
    createStoreNode(store, { ...own, tickMs: 20 }),
  );
  const errors: unknown[] = [];
  const serve = async (backend: AdapterBackend = node, canRecover = true) => {
    const http = createServer().listen(0, "127.0.0.1");
    const io = new Server(http, {
      adapter: createAdapter(backend, { onError: (error) => errors.push(error) }),
      ...(canRecover && { connectionStateRecovery: { skipMiddlewares: false } }),
    });
    onTestFinished(() => io.close());
    await once(http, "listening");
    const { port } = http.address() as AddressInfo;
    const client = await connectClient(port);
    // Let the first probe finish, so that a test starts with an idle topic.
    await io.sockets.adapter.serverCount();
    const socket = io.sockets.sockets.get(client.socket.id as string) as ServerSocket;
    return { io, port, client, socket };
  };
  const [a, b] = await Promise.all([serve(), serve()]);
  return { node, errors, serve, a, b };
}

/** Waits until the clients have all events that `io` has emitted so far. */
export async function settle(io: Server, ...clients: TestClient[]): Promise<void> {
  const received = clients.map(({ socket }) => new Promise((done) => socket.once("end", done)));
  io.emit("end");
  await Promise.all(received);
}

export async function cut({ client, socket }: { client: TestClient; socket: ServerSocket }) {
  const closed = once(socket, "disconnect");
  client.socket.io.engine.close();
  await closed;
}

/** Emits until the topic has trimmed its current messages and the next ten. */
export async function overflowTopic(node: AdapterBackend, via: { io: Server; client: TestClient }) {
  const { end } = await events.getOffsets(node);
  while ((await events.getOffsets(node)).first < end + 10) await settle(via.io, via.client);
}

/** Wraps a node, so that a test can delay or fail its appends to the topic. */
export function gateAppends(node: AdapterBackend) {
  let opened: Promise<void> | undefined;
  const commands = new Proxy(node.commands, {
    get: (all, name) => async (input: unknown) => {
      if (String(name).startsWith("topic.")) await opened;
      return Reflect.get(all, name)(input);
    },
  });
  const gate = {
    backend: { ...node, commands },
    open: (_error?: Error): void => undefined,
    close() {
      opened = new Promise((resolve, reject) => {
        gate.open = (error) => (error ? reject(error) : resolve());
      });
      opened.catch(() => undefined);
    },
  };
  return gate;
}
