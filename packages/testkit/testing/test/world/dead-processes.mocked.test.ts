import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { Connection } from "@octopii/interfaces";
import { expect, test } from "vitest";
import { createSimulation, type SimulatedProcess } from "../../src/index.ts";

// V8's optimizing compilers sometimes keep objects that the program can no longer reach. These
// flags affect the whole process, and only a "mocked" test file has a process of its own.
for (const flag of ["--no-turbofan", "--no-maglev", "--expose-gc"]) setFlagsFromString(flag);

/** Returns a reference to an application's state, which only the registered callback holds. */
function holdState(register: (callback: () => void) => void): WeakRef<object> {
  const state = { calls: 0 };
  register(() => state.calls++);
  return new WeakRef(state);
}

async function countRetained(states: readonly WeakRef<object>[]): Promise<number> {
  // A new WeakRef keeps its target until the end of the turn.
  await setImmediate();
  runInNewContext("gc()");
  return states.filter((state) => state.deref() !== undefined).length;
}

const restarts = 20;

test("frees what the timers of a dead process refer to", async () => {
  let process = createSimulation({ seed: 1 }).process("server");
  const states: WeakRef<object>[] = [];
  for (let i = 0; i < restarts; i++) {
    states.push(holdState((callback) => process.scheduler.setTimer(3_600_000, callback)));
    process = process.restart();
  }
  expect(await countRetained(states)).toBe(0);
  expect(process.state).toBe("running");
});

test("frees the connections of two processes that restart in turn", async () => {
  const world = createSimulation({ seed: 1, transport: { idleTimeoutMs: 1_000 } });
  const states: WeakRef<object>[] = [];
  /** Like an application, a process has state that refers to all of its connections. */
  const start = async (process: SimulatedProcess) => {
    const connections: Connection[] = [];
    states.push(new WeakRef(connections));
    const onConnection = (connection: Connection): void => {
      connections.push(connection);
      connection.onStream = () => connections.length;
    };
    await process.transport.listen({ address: `${process.name}:1`, onConnection });
    return { process, onConnection };
  };
  let older = await start(world.process("a"));
  let newer = await start(world.process("b"));
  for (let i = 0; i < restarts; i++) {
    const dial = newer.process.transport.connect(`${older.process.name}:1`);
    newer.onConnection(await world.runUntilSettled(dial));
    await world.runFor(100);
    const restarted = await start(older.process.restart());
    older = newer;
    newer = restarted;
  }
  await world.runFor(10_000);
  // The two running processes keep their state.
  expect(await countRetained(states)).toBe(2);
  expect(world.processes()).toHaveLength(2);
});
