import { EventEmitter, on } from "node:events";
import { createStoreNode, defineStore, restoreNode, type StoreNode } from "@octopii/store";
import { createSimulation } from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import { etcd, type KeyValue } from "../../src/index.js";
import { Backend } from "../../src/module/backend.js";
import type { KeyEvent, RequestOp } from "../../src/module/types.js";
import { createConcurrencyServices } from "../../src/server/concurrency-services.js";
import { EventFeed } from "../../src/server/event-feed.js";
import { fillDefaults, messages } from "../../src/server/messages.js";
import { createWatchService } from "../../src/server/watch-service.js";

/** The fields of all responses. */
export interface Response {
  readonly revision: number;
  readonly watchId?: bigint;
  readonly events?: KeyEvent[];
  readonly fragment?: boolean;
  readonly compactRevision?: number;
  readonly key?: Uint8Array;
  readonly kv?: KeyValue;
  readonly leader?: object;
}

export const progressIntervalMs = 500;
export const toText = (bytes: Uint8Array = new Uint8Array(0)) => Buffer.from(bytes).toString();

const definition = defineStore({ name: "etcd", include: [etcd()] });
type World = ReturnType<typeof createSimulation>;

/** Calls the services of one node, without a network in between. */
function serve(world: World, id: number, node: StoreNode) {
  const backend = new Backend(node);
  const { scheduler } = world.process(`n${id}`);
  const { signal } = new AbortController();
  const context = { node, backend, scheduler, signal, progressIntervalMs };
  const feed = new EventFeed(context);
  const methods = [
    ...createWatchService(context, feed),
    ...createConcurrencyServices(context, feed),
  ];
  function call(name: string, request: object = {}) {
    const method = methods.find(({ path }) => path.endsWith(`/${name}`)) as (typeof methods)[0];
    const stop = new AbortController();
    const client = new EventEmitter();
    const responses: Response[] = [];
    let drained = Promise.resolve();
    const send = (response: object) => {
      responses.push(response as Response);
      return drained;
    };
    const input = fillDefaults(messages[method.requestType], { ...request }) as never;
    const own = { signal: stop.signal, hold: () => undefined, send };
    const incoming = on(client, "request", { signal: stop.signal });
    async function* readRequests() {
      for await (const [one] of incoming) yield one as never;
    }
    const start = (): Promise<unknown> => {
      if ("unary" in method) return method.unary(input, own as never);
      return "stream" in method
        ? method.stream(readRequests(), own)
        : method.serverStream(input, own);
    };
    const result = start() as Promise<Response>;
    const state = { isSettled: false };
    void result.catch(() => undefined).then(() => Object.assign(state, { isSettled: true }));
    return Object.assign(state, {
      result,
      responses,
      cancel: () => stop.abort(),
      write: (message: object) => void client.emit("request", message),
      /** Stops taking responses. Returns the function that continues. */
      pause(): () => void {
        let resume = (): void => undefined;
        drained = new Promise((resolve) => {
          resume = resolve;
        });
        return resume;
      },
    });
  }
  return { name: `n${id}`, node, backend, call };
}

/** Starts a simulated cluster in which each node has the services. */
export async function startServices(size: number) {
  await prepareWalrus();
  const world = createSimulation({ seed: 1, transport: { idleTimeoutMs: 1_000 } });
  const run = <T>(promise: Promise<T>) => world.runUntilSettled(promise, { withinMs: 60_000 });
  const members = [1, 2, 3].slice(0, size).map((id) => ({ id, address: `n${id}:7000` }));
  const getOptions = (id: number, directory: string) => ({
    ...{ id, cluster: "test", directory, members },
    ...{ tickMs: 50, trailingEntries: 2 },
  });
  async function start(directory: string) {
    const started = members.map(({ id }) => {
      const identity = { name: `n${id}`, cluster: "test", nodeId: id };
      const process = world.process(`n${id}`, directory === "/data" ? { identity } : undefined);
      const { clock, scheduler, random, fileSystem, transport } = process;
      const dependencies = { clock, scheduler, random, fileSystem, transport };
      const node = createStoreNode(definition, getOptions(id, directory), dependencies);
      return serve(world, id, node as StoreNode);
    });
    await run(Promise.all(started.map(({ node }) => node.start())));
    await world.runUntil(() => started.some(({ node }) => node.isExecuting));
    return started;
  }
  let servers = await start("/data");
  const find = (isLeader: boolean, index = 0) =>
    servers.filter(({ node }) => node.isExecuting === isLeader)[index] as (typeof servers)[0];
  const write = async (...success: RequestOp[]) =>
    (await run(find(true).backend.txn({ success }))).revision;
  return {
    world,
    run,
    write,
    leader: () => find(true),
    follower: (index = 0) => find(false, index),
    put: (key: string, value: string | Uint8Array = "") => write({ requestPut: { key, value } }),
    /** Replaces a single node with one that is restored from `/backup`. */
    async restore(): Promise<void> {
      world.process("n1").crash();
      const process = world.process("n1").restart();
      await run(restoreNode(definition, "/backup", getOptions(1, "/restored"), process));
      servers = await start("/restored");
    },
  };
}
