import { createRuntime, type Runtime, type RuntimeEvent } from "@octopii/runtime";
import { createSimulation, type SimulatedProcess, type World } from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import { createNode, keyValueClient, keyValueStore, type Node } from "../../src/index.ts";
import { bytes, createIdentity, text } from "../support/nodes.ts";

beforeAll(() => prepareWalrus());

interface Host {
  readonly world: World;
  readonly process: SimulatedProcess;
  readonly runtime: Runtime;
  readonly events: RuntimeEvent[];
  node(name: string): Node;
  start(...nodes: Node[]): Promise<void>;
}

/** Creates a simulated process with one runtime, on which single-node clusters can run. */
function createHost(seed: number): Host {
  const world = createSimulation({ seed });
  const process = world.process("n1", createIdentity(1));
  const { clock, scheduler, random, fileSystem } = process;
  const events: RuntimeEvent[] = [];
  const runtime = createRuntime(
    {},
    {
      clock,
      scheduler,
      onEvent: (event) => events.push(event),
    },
  );
  let port = 7000;
  const node = (name: string): Node => {
    const members = [{ id: 1, address: `n1:${port++}` }];
    const transport = process.createTransport();
    return createNode(
      { id: 1, cluster: "test", directory: `/${name}`, members, tickMs: 20 },
      { stateMachine: keyValueStore(), random, fileSystem, transport, runtime },
    );
  };
  const start = async (...nodes: Node[]): Promise<void> => {
    await world.runUntilSettled(Promise.all(nodes.map((each) => each.start())));
    await world.runUntil(() => nodes.every((each) => each.status().role === "leader"));
  };
  return { world, process, runtime, events, node, start };
}

describe("a node on a supplied runtime", () => {
  it("schedules its turns and timers on the runtime", async () => {
    const { runtime, world, node, start } = createHost(1);
    const one = node("one");
    expect(runtime.stats()).toEqual({ tasks: 0, runs: 0, timers: 0, turns: 0 });
    await start(one);
    const { turns, timers } = runtime.stats();
    expect(timers).toBeGreaterThan(0);
    await world.runUntilSettled(keyValueClient(one).put("k", bytes("v")));
    expect(runtime.stats().turns).toBeGreaterThan(turns);
    await world.runUntilSettled(one.close());
  });

  it("shares the runtime with other nodes, and leaves it open on close", async () => {
    const { runtime, world, node, start } = createHost(2);
    const [first, second] = [node("first"), node("second")];
    await start(first, second);
    await world.runUntilSettled(first.close());
    const kv = keyValueClient(second);
    await world.runUntilSettled(kv.put("k", bytes("v")));
    expect(text(await world.runUntilSettled(kv.get("k")))).toBe("v");
    await world.runUntilSettled(second.close());
    expect(runtime.state).toBe("open");
    expect(runtime.stats()).toMatchObject({ tasks: 0, timers: 0 });
  });

  it("shuts down cleanly when the runtime closes", async () => {
    const { runtime, world, process, events, node, start } = createHost(4);
    const one = node("one");
    await start(one);
    await world.runUntilSettled(keyValueClient(one).put("k", bytes("v")));
    const pending = one.propose(bytes("late")).catch((error: unknown) => error);
    expect(await world.runUntilSettled(runtime.close())).toEqual({
      cancelled: [],
      abandoned: [],
    });
    expect(one.status().role).toBe("stopped");
    expect(process.disk.openFiles).toBe(0);
    expect(await world.runUntilSettled(pending)).toBeDefined();
    expect(events.map(({ type }) => type)).toEqual(["closing", "closed"]);
    await expect(one.propose(bytes("x"))).rejects.toMatchObject({
      code: "OCTOPII_CLOSED",
    });
  });

  it("releases its tasks and timers if startup fails", async () => {
    const { runtime, world, process, node } = createHost(7);
    process.disk.failNext("open", { code: "EACCES", times: Number.POSITIVE_INFINITY });
    await expect(world.runUntilSettled(node("one").start())).rejects.toThrow();
    expect(runtime.stats()).toMatchObject({ tasks: 0, timers: 0 });
    expect(runtime.state).toBe("open");
  });
});
