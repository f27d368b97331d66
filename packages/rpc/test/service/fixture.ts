import { systemClock, systemScheduler } from "@octopii/system";
import { createMemoryNetwork, createMemoryTransport } from "@octopii/testing";
import { onTestFinished } from "vitest";
import {
  bidiStream,
  clientStream,
  connect,
  defineService,
  type Interceptor,
  type Service,
  type ServiceHandlers,
  serve,
  serverStream,
  unary,
} from "../../src/index.ts";

/** A service with one method of each kind. */
export const numbers = defineService("numbers", {
  double: unary<number, number>(),
  count: serverStream<number, number>(),
  sum: clientStream<number, number>(),
  negate: bidiStream<number, number>(),
});

export const numberHandlers: ServiceHandlers<typeof numbers> = {
  double: (value) => value * 2,
  async *count(end) {
    for (let value = 1; value <= end; value++) yield value;
  },
  sum: async (values) => (await collect(values)).reduce((a, b) => a + b, 0),
  async *negate(values) {
    for await (const value of values) yield -value;
  },
};

export async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

/** Serves and connects over the in-memory transport, until the test finishes. */
export async function start<Definition extends Service>(
  service: Definition,
  handlers: NoInfer<ServiceHandlers<Definition>>,
  interceptors: { server?: Interceptor[]; client?: Interceptor[] } = {},
) {
  const network = createMemoryNetwork(systemScheduler, systemClock);
  const createTransport = (name: string) =>
    createMemoryTransport(network, { identity: { name, cluster: null, nodeId: null } });
  const server = await serve(service, handlers, {
    address: "localhost:0",
    transport: createTransport("server"),
    interceptors: interceptors.server ?? [],
  });
  const client = await connect(service, {
    addresses: [server.address],
    transport: createTransport("visitor"),
    interceptors: interceptors.client ?? [],
  });
  onTestFinished(async () => {
    await client.close({ timeoutMs: 0 });
    await server.close({ timeoutMs: 0 });
  });
  return { server, client, createTransport };
}
