import { noopLogger } from "@octopii/common";
import { createSimulation, type SimulatedProcess } from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import {
  connect,
  createStoreNode,
  type StoreDefinition,
  type StoreNode,
  type TimerRetryOptions,
} from "../../src/index.js";
import { asClient, asNode, getSystem } from "../remote/support.js";
import { members } from "../support/cluster.js";

/** The ways in which application code can harm the process that it runs in. */
export interface Host {
  /** Ends the process, or throws under the guard, as `process.exit()` and an endless loop do. */
  exit(): void;
  /** Ends the process even under the guard, as running out of memory does. */
  abort(): void;
  /** Makes the process's clock advance, as slow synchronous code does. */
  spend(ms: number): void;
  /** Waits in simulated time. */
  sleep(ms: number): Promise<void>;
}

/** Starts three simulated nodes. One that application code ends starts again after 300 ms. */
export async function startSupervised<D extends StoreDefinition>(
  define: (host: Host) => D,
  timers: TimerRetryOptions = {},
) {
  await prepareWalrus();
  const world = createSimulation({ seed: 1, transport: { idleTimeoutMs: 1_000 } });
  const nodes: StoreNode<D>[] = [];
  const state = { define: define as (host: Host) => StoreDefinition, deaths: 0, spentMs: 0 };
  const start = (id: number, process: SimulatedProcess): Promise<void> => {
    let isContained = false;
    let spentMs = 0;
    const abort = (): void => {
      if (process.state === "dead") return;
      state.deaths++;
      process.kill({ resetConnections: true });
      world.scheduler().setTimer(300, () => void start(id, process.restart()));
    };
    const host: Host = {
      abort,
      exit() {
        if (isContained) throw new Error("contained");
        abort();
      },
      spend(ms) {
        spentMs += ms;
        state.spentMs += ms;
      },
      sleep: (ms) => new Promise((resolve) => process.scheduler.setTimer(ms, resolve)),
    };
    const runContained = (run: () => unknown): unknown => {
      isContained = true;
      try {
        return run();
      } finally {
        isContained = false;
      }
    };
    const clock = {
      now: () => process.clock.now() + spentMs,
      wallTime: () => process.clock.wallTime(),
    };
    const { fileSystem } = process;
    const node = createStoreNode(
      state.define(host) as D,
      { id, cluster: "test", directory: "/data", members, tickMs: 20, timers },
      { ...getSystem(process), clock, fileSystem, runContained, logger: noopLogger },
    );
    nodes[id - 1] = node;
    return node.start();
  };
  const run = <T>(promise: Promise<T>): Promise<T> => world.runUntilSettled(promise);
  const spawn = (id: number) => start(id, world.process(`n${id}`, { identity: asNode(id) }));
  await run(Promise.all(members.map(({ id }) => spawn(id))));
  await world.runUntil(() => nodes.some((node) => node.isExecuting));
  const client = connect<D>(
    {
      addresses: members.map(({ address }) => address),
      requestTimeoutMs: 60_000,
      version: "any",
    } as never,
    getSystem(world.process("client", { identity: asClient() })),
  );
  const restart = async (id: number): Promise<void> => {
    await run((nodes[id - 1] as StoreNode<D>).close());
    await run(start(id, world.process(`n${id}`).restart()));
  };
  return {
    world,
    state,
    client,
    run,
    /** Closes the leader, starts it again, and waits for the next one. */
    async restartLeader(): Promise<void> {
      await restart(nodes.findIndex((node) => node.isExecuting) + 1);
      await world.runFor(1_000);
    },
    async deploy(next: (host: Host) => StoreDefinition): Promise<void> {
      state.define = next;
      for (const { id } of members) await restart(id);
    },
  };
}
