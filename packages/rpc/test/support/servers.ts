import type { Connection, Transport } from "@octopii/interfaces";
import { createSimulation, type World } from "@octopii/testing";
import { createChannel } from "../../src/channel/channel.ts";
import type { ChannelPolicy } from "../../src/channel/policy.ts";
import type { Channel, ChannelOptions } from "../../src/channel/types.ts";
import {
  createRouter,
  createRpc,
  defineMethod,
  type Method,
  type Rpc,
  type RpcRouter,
  textCodec,
} from "../../src/index.ts";

export const ask: Method<string, string> = defineMethod("ask", {
  request: textCodec,
  response: textCodec,
});

/** Simulated servers named a, b and so on, and a channel that tries `a` first. */
export interface Servers {
  readonly world: World;
  readonly channel: Channel;
  /** The routers by server name. `ask` responds with the name unless a test replaces it. */
  readonly routers: Record<"a" | "b", RpcRouter>;
  readonly dials: { address: string; at: number }[];
  /** Makes dials of an address fail with an error. */
  readonly dialErrors: Map<string, Error>;
  /** Closes the connections that a server has accepted. */
  disconnect(name: string): void;
  /** Starts to close a server's endpoint. Its listener stays open. */
  drain(name: string, onClosed?: () => void): void;
  countConnections(name: string): number;
  restart(name: "a" | "b"): Promise<void>;
  /** Runs the world until the promise settles, and returns its value or error. */
  settle(promise: Promise<unknown>): Promise<unknown>;
}

export async function startServers(
  options: Partial<ChannelOptions> = {},
  policy: ChannelPolicy = {},
  /** Returns the records of `service:1`. */
  lookUp?: () => string[],
): Promise<Servers> {
  const world = createSimulation({ seed: 1, transport: { idleTimeoutMs: 30_000 } });
  const routers = { a: createRouter(), b: createRouter() };
  const accepted = new Set<{ name: string; connection: Connection }>();
  const endpoints = new Map<string, Rpc>();
  const listen = async (name: "a" | "b", { transport, clock, scheduler } = world.process(name)) => {
    const rpc = createRpc({ clock, scheduler, router: routers[name] });
    endpoints.set(name, rpc);
    const onConnection = (connection: Connection): void => {
      const entry = { name, connection };
      accepted.add(entry);
      void connection.closed.then(() => accepted.delete(entry));
      rpc.serve(connection);
    };
    await world.runUntilSettled(transport.listen({ address: `${name}:1`, onConnection }));
  };
  for (const name of ["a", "b"] as const) {
    routers[name].handle(ask, () => name);
    await listen(name);
  }
  const { transport: inner, clock, scheduler, random: seeded } = world.process("client");
  const dials: Servers["dials"] = [];
  const dialErrors = new Map<string, Error>();
  const transport: Transport = {
    listen: (given) => inner.listen(given),
    connect: (address, given) => {
      dials.push({ address, at: world.now() });
      const error = dialErrors.get(address);
      const record = address === "service:1" ? lookUp?.()[0] : undefined;
      return error === undefined ? inner.connect(record ?? address, given) : Promise.reject(error);
    },
    ...(lookUp && { resolve: async () => lookUp() }),
    close: () => inner.close(),
  };
  // Even numbers select the first of two addresses.
  const random = Object.assign(Object.create(seeded), {
    uint32: () => (seeded.uint32() & ~1) >>> 0,
  });
  const channel = createChannel(
    { addresses: ["a:1", "b:1"], ...options },
    { transport, clock, scheduler, random, policy },
  );
  return {
    world,
    channel,
    routers,
    dials,
    dialErrors,
    disconnect: (name) => {
      for (const one of accepted) if (one.name === name) one.connection.close(0, "restarting");
    },
    drain: (name, onClosed) =>
      void endpoints.get(name)?.close({ timeoutMs: 60_000, waitForPeers: true }).then(onClosed),
    countConnections: (name) => [...accepted].filter((one) => one.name === name).length,
    restart: (name) => listen(name, world.process(name).restart()),
    settle: (promise) => world.runUntilSettled(promise.catch((error: unknown) => error)),
  };
}
