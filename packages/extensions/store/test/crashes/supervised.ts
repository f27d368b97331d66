import { asClient, getSystem, members } from "@octopii/test-helpers/simulated-cluster";
import { createCluster } from "@octopii/test-helpers/simulated-store-cluster";
import type { SimulatedProcess } from "@octopii/testing";
import type { TimerRetryOptions } from "../../src/definition/timers.ts";
import { connect, defineStore, type StoreDefinition } from "../../src/index.ts";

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
  // Each start replaces this empty store with one that is bound to the node's process.
  const cluster = createCluster(defineStore({ name: "empty" }), { options: { timers } });
  const { world, run, getProcess } = cluster;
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
    const dependencies = { clock, runContained };
    return cluster.create(id, { application: state.define(host), dependencies }).start();
  };
  await run(Promise.all(members.map(({ id }) => start(id, getProcess(id)))));
  await cluster.elect();
  const client = connect<D>(
    {
      addresses: members.map(({ address }) => address),
      requestTimeoutMs: 60_000,
      version: "any",
    } as never,
    getSystem(world.process("client", { identity: asClient() })),
  );
  const restart = async (id: number): Promise<void> => {
    await run(cluster.node(id).close());
    await run(start(id, getProcess(id).restart()));
  };
  return {
    world,
    state,
    client,
    run,
    /** Closes the leader, starts it again, and waits for the next one. */
    async restartLeader(): Promise<void> {
      await restart(cluster.leader().cluster.id);
      await world.runFor(1_000);
    },
    async deploy(next: (host: Host) => StoreDefinition): Promise<void> {
      state.define = next;
      for (const { id } of members) await restart(id);
    },
  };
}
