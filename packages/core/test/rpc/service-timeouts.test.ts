import {
  createServiceClient,
  defineService,
  type Interceptor,
  serverStream,
  unary,
} from "@octopii/rpc";
import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { createClient, keyValueStore, type Node } from "../../src/index.ts";

const app = defineService("app", { get: unary<void>(), watch: serverStream<void, void>() });

it.each([
  ["node", 4_000],
  ["node", 60_000],
  ["client", 4_000],
  ["client", 60_000],
])("a %s's timeout covers an interceptor of %i ms", async (caller, delayMs) => {
  const { world, nodes } = await startCluster(keyValueStore);
  const never = new Promise<void>(() => undefined);
  async function* watch() {
    yield await never;
  }
  for (const node of nodes) node.serve(app, { get: () => never, watch }, { callers: "read-only" });
  const { transport, clock, scheduler, random } = world.process("client");
  const wait: Interceptor = (_call, next) =>
    new Promise<void>((resolve) => scheduler.setTimer(delayMs, resolve)).then(next);
  const options = { interceptors: [wait] };
  const client = createClient({ addresses: ["n1:7000"] }, { transport, clock, scheduler, random });
  const service =
    caller === "node"
      ? (nodes[0] as Node).service(app, 2, options)
      : createServiceClient(client, app, options);
  const measureFailure = async (call: Promise<unknown>): Promise<number> => {
    const startedAt = world.now();
    const error = await world.runUntilSettled(call.catch((thrown: unknown) => thrown));
    expect(error).toMatchObject({ code: expect.stringMatching(/DEADLINE_EXCEEDED|TIMEOUT/) });
    return world.now() - startedAt;
  };
  expect(await measureFailure(service.get())).toBeCloseTo(10_000, -2);
  const responses = service.watch(undefined, { timeoutMs: 5_000 })[Symbol.asyncIterator]();
  expect(await measureFailure(responses.next())).toBeCloseTo(5_000, -2);
});
