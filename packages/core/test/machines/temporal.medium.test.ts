import { TemporalText } from "@octopii/common";
import { getSystem, startCluster } from "@octopii/test-helpers/simulated-cluster";
import {
  otherTemporalValues,
  spellOut,
  temporalValues,
} from "@octopii/test-helpers/temporal-values";
import { expect, expectTypeOf, it } from "vitest";
import { createClient, defineStateMachine, Rejection } from "../../src/index.ts";
import { captureError } from "../support/promises.ts";

const onMars = new TemporalText("ZonedDateTime", "2031-05-17T09:30:00+05:00[Mars/Olympus]");
const fixed = { plain: 1, instant: temporalValues.Instant, halves: Float16Array.of(1.5), onMars };
type Name = keyof typeof fixed;

const app = defineStateMachine({
  name: "app",
  state: { rows: new Map<string, unknown>() },
  commands: {
    set({ rows }, [key, value]: [string, unknown]) {
      rows.set(key, value);
      return rows.get(key);
    },
    store: ({ rows }, name: Name) => void rows.set(name, fixed[name]),
    give: (_, name: Name) => fixed[name],
    reject(_, name: Name) {
      throw new Rejection("No.", { data: fixed[name] });
    },
  },
  queries: {
    get: ({ rows }, key: string) => rows.get(key),
    keys: ({ rows }) => [...rows.keys()],
  },
});

it("returns each class from a command, a query and a live query, also after a snapshot", async () => {
  const { run, node, nodes, world, powerCycle } = await startCluster(app.create);
  const remote = createClient({ addresses: ["n2:7000"] }, getSystem(world.process("client")));
  const client = app.client(remote);
  const live = app.live(remote, "get", "a");
  await run(live.next());
  for (const values of [temporalValues, otherTemporalValues]) {
    expect(spellOut(await run(client.set(["a", values])))).toEqual(spellOut(values));
    expect(spellOut((await run(live.next())).value)).toEqual(spellOut(values));
  }
  await live.return?.();
  expect(await run(client.give("halves"))).toStrictEqual(fixed.halves);
  const rejection = (await run(captureError(client.reject("instant")))) as Rejection;
  expect(spellOut(rejection.data)).toEqual(spellOut(fixed.instant));
  await run(Promise.all(nodes.map((one) => one.snapshot())));
  await powerCycle([1, 2, 3], 0, app.create);
  for (const id of [1, 2, 3])
    expect(spellOut(await run(app.client(node(id)).get("a")))).toEqual(
      spellOut(otherTemporalValues),
    );
});

it("tells the inputs of an idempotency key apart, and repeats the result", async () => {
  const client = app.testClient();
  const set = (value: unknown) => client.set(["a", value], { idempotencyKey: "k" });
  await set(temporalValues.Instant);
  expect(spellOut(await set(temporalValues.Instant))).toEqual(spellOut(temporalValues.Instant));
  await expect(set(otherTemporalValues.Instant)).rejects.toThrow("another command or input");
  const rejection = (await captureError(client.reject("instant"))) as Rejection;
  expect(rejection.data).toBeInstanceOf(Temporal.Instant);
});

it("starts a cluster whose initial state has such values, and keeps their types", async () => {
  const clock = defineStateMachine({
    name: "clock",
    state: temporalValues,
    commands: {
      advance(state) {
        state.Instant = state.Instant.add({ hours: 1 });
        return state.Instant;
      },
    },
    queries: { read: (state) => state },
  });
  const { run, node } = await startCluster(clock.create);
  const read = await run(clock.client(node(1)).read());
  expectTypeOf(read).toEqualTypeOf<typeof temporalValues>();
  expect(spellOut(read)).toEqual(spellOut(temporalValues));
  expect((await run(clock.client(node(2)).advance())).since(read.Instant).seconds).toBe(3_600);
});

it("fails only the calls that read an unknown time zone", async () => {
  const { run, node, nodes, powerCycle } = await startCluster(app.create);
  await run(app.client(node(1)).store("onMars"));
  await expect(run(app.client(node(1)).reject("onMars"))).rejects.toThrow("Mars/Olympus");
  await run(node(2).snapshot());
  await powerCycle([1, 2, 3], 0, app.create);
  for (const id of [1, 2, 3]) {
    const client = app.client(node(id));
    await expect(run(client.get("onMars"))).rejects.toThrow("Mars/Olympus");
    await run(client.store("plain"));
    expect(await run(client.keys(undefined, { consistency: "stale" }))).toContain("onMars");
  }
  expect(nodes.flatMap((one) => one.status().alarms)).toEqual([]);
});

it("omits such data from a hand-written machine's rejection before cluster version 3", async () => {
  const create = () => ({
    apply(): Uint8Array {
      throw new Rejection("No.", { data: fixed.instant });
    },
    query: () => new Uint8Array(),
    snapshot: () => [],
    restore: async () => undefined,
  });
  for (const maxClusterVersion of [2, 3]) {
    const dependencies = () => ({ maxClusterVersion });
    const { run, node, world } = await startCluster(create, { dependencies });
    await world.runFor(1_000);
    const { data, message } = (await run(
      captureError(node(1).propose(Uint8Array.of(1))),
    )) as Rejection;
    expect(data instanceof Temporal.Instant).toBe(maxClusterVersion === 3);
    expect(message.includes("data was omitted")).toBe(maxClusterVersion === 2);
  }
});
