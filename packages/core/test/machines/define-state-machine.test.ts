import { expect, expectTypeOf, it } from "vitest";
import {
  asClient,
  getAddress,
  getSystem,
  startCluster,
} from "../../../../tools/suite/simulated-cluster.js";
import { createClient, defineStateMachine, Rejection, type StateMachine } from "../../src/index.js";

type Service = { name: string; ports: number[] };

const registry = defineStateMachine({
  name: "registry",
  state: { services: new Map<string, Service>(), meta: { writes: 0n } },
  commands: {
    register({ services, meta }, service: Service) {
      services.set(service.name, service);
      meta.writes++;
      return service;
    },
  },
  queries: { find: ({ services }, name: string) => services.get(name), all: (state) => state },
});

const direct = (machine: StateMachine, screen = machine.screen) => ({
  propose: async (command: Uint8Array) =>
    machine.apply(screen?.(command, true) ?? command, { index: 1, term: 1 }),
  query: async (request: Uint8Array) => machine.query(request),
});

it("serves typed calls on nodes, clients and sessions, and restores its snapshot", async () => {
  const { run, leader, restart, world } = await startCluster(registry.create);
  const process = world.process("client", { identity: asClient() });
  const client = createClient({ addresses: [getAddress(1)] }, getSystem(process));
  const remote = registry.client(await run(client.openSession()));
  expectTypeOf(remote.find).returns.toEqualTypeOf<Promise<Service | undefined>>();
  expectTypeOf(remote.register).parameter(0).toEqualTypeOf<Service>();
  expectTypeOf<keyof typeof remote>().toEqualTypeOf<"register" | "find" | "all">();
  const web = { name: "web", ports: [80] };
  await run(remote.register(web));
  expect(await run(registry.client(client).find("web", { consistency: "lease" }))).toEqual(web);
  await run(leader().snapshot());
  const state = await run(registry.client(await restart(leader().id)).all());
  expect(state).toEqual({ services: new Map([["web", web]]), meta: { writes: 1n } });
});

it("shares no object with callers or other replicas", async () => {
  const client = registry.client(direct(registry.create()));
  const input = { name: "web", ports: [80] };
  for (const held of [input, await client.register(input), await client.find("web")])
    held?.ports.push(1);
  expect((await client.find("web"))?.ports).toEqual([80]);
  expect(await registry.client(direct(registry.create())).find("web")).toBeUndefined();
});

it("rejects unknown commands and undecodable input", async () => {
  const target = direct(registry.create());
  const commands = { find: () => 0, constructor: () => 0 };
  const other = defineStateMachine({
    name: "a",
    state: {},
    commands,
    queries: { register: () => 0 },
  });
  for (const call of Object.values(other.client(target)))
    await expect(call()).rejects.toThrow("has no handler");
  for (const garbage of [[], [0xff], [1], [0x81, 1]])
    await expect(target.propose(Uint8Array.from(garbage))).rejects.toThrow(Rejection);
});

const queue = defineStateMachine({
  name: "queue",
  state: { calls: 0, items: [] as string[] },
  commands: {
    push(state, item: string) {
      state.calls++;
      if (item === "") throw new Rejection("empty");
      state.items.push(item.trim());
    },
    pop: ({ items }) => (items.pop() as string).length,
  },
  queries: { all: (state) => state, sort: ({ items }) => items.sort() },
});

it("rejects the commands that throw, and applies those around them", async () => {
  const { run, node, leader } = await startCluster(queue.create);
  for (const id of [1, 2, 3, 1]) {
    const client = queue.client(id === 2 ? await run(node(id).openSession()) : node(id));
    const { calls } = await run(client.all());
    const sent = Array.from({ length: 30 }, () => [
      client.push("a"),
      client.push(5 as never),
      client.pop(),
      client.pop(),
    ]);
    const outcomes = await run(Promise.all(sent.flat().map((call) => call.catch((e) => e.name))));
    expect(outcomes).toEqual(sent.flatMap(() => [undefined, "Rejection", 1, "Rejection"]));
    expect(await run(client.all())).toEqual({ calls: calls + 30, items: [] });
    await run(client.push("kept"));
    await run(leader().transferLeadership((leader().id % 3) + 1));
    await run(client.all());
    expect(await run(client.pop())).toBe(4);
  }
});

it("fails a call that changes the state in a query or before a rejection", async () => {
  const client = queue.client(direct(queue.create()));
  for (const item of ["b", "a"]) await client.push(item);
  await expect(client.push("")).rejects.toThrow("push() modified the state and then rejected");
  await expect(client.sort()).rejects.toThrow("sort() modified the state in a query");
  expect(await client.all()).toEqual({ calls: 2, items: ["b", "a"] });
});

it("loses nothing in a deploy and a rollback that change fields and commands", async () => {
  const common = { name: "a", queries: { all: (state: object) => state } };
  const drop = (state: object) => Reflect.deleteProperty(state, "gone");
  const v1 = defineStateMachine({ ...common, state: { gone: 1, meta: {} }, commands: { drop } });
  const v2 = defineStateMachine({
    ...common,
    state: { gone: 1, meta: { count: 0 }, tags: ["new"] },
    commands: { drop, count: ({ meta }) => ++meta.count },
  });
  let { create } = v1;
  const { run, node, restart } = await startCluster(() => create(), { size: 1 });
  const client = () => v2.client(node(1));
  const deploy = (release: Pick<typeof v1, "create">) => {
    create = release.create;
    return restart(1);
  };
  await run(client().drop());
  await run(node(1).snapshot());
  await expect(run(client().count())).rejects.toThrow(Rejection);
  await deploy(v2);
  expect(await run(client().count())).toBe(1);
  await deploy(v1);
  await expect(run(client().all())).rejects.toMatchObject({ code: "OCTOPII_HALTED" });
  await deploy(v2);
  expect(await run(client().all())).toEqual({ meta: { count: 1 }, tags: ["new"] });
});

it("gives a replaced object the same fields after a restore as after a replay", async () => {
  const define = (fields: object) =>
    defineStateMachine({
      name: "a",
      state: { replaced: { ...fields }, kept: { ...fields } },
      commands: { replace: (state) => void Object.assign(state, { replaced: {} }) },
      queries: { all: (state) => state },
    });
  for (const hasSnapshot of [false, true]) {
    let release = define({});
    const { run, node, restart } = await startCluster(() => release.create(), { size: 1 });
    for (const fields of [{ a: 1 }, { a: 1, b: 2 }]) {
      await run(release.client(node(1)).replace());
      if (hasSnapshot) await run(node(1).snapshot());
      release = define(fields);
      await restart(1);
      expect(await run(release.client(node(1)).all())).toEqual({ replaced: {}, kept: fields });
    }
  }
});

const shared = {};

it.each<[string, unknown]>([
  ["an instance of URL", new URL("file:///")],
  ["a function", () => 0],
  ["state.value.1.a is also stored elsewhere", [shared, new Map([["a", shared]])]],
  ["also stored elsewhere", new Map([[shared, shared]])],
  ["has no prototype", Object.create(null)],
  ["holes", new Array(3)],
  ["getter", Object.defineProperty({}, "a", { get: () => 1, enumerable: true })],
])("refuses a state that a snapshot would change: %s", async (message, value) => {
  const define = (initial: unknown) =>
    defineStateMachine({
      name: "a",
      state: { value: initial },
      commands: { spoil: (state) => void Object.assign(state, { value }) },
      queries: {},
    });
  expect(() => define(value)).toThrow(message);
  const { create, client } = define(new Set([{}]));
  await expect(client(direct(create())).spoil()).rejects.toThrow(message);
  const old = create();
  await client(direct(old, (command) => command)).spoil();
  await client(direct(old)).spoil();
  expect(() => old.snapshot()).toThrow(message);
});

it.each<[string, object]>([
  ["a synchronous function", { commands: { add: async () => 0 } }],
  ['"get" is taken', { commands: { get: () => 0 } }],
  ["an object, array, Map or Set", { state: 0 }],
  ["name", { name: undefined }],
])("refuses an invalid definition: %s", (message, change) => {
  const valid = { name: "a", state: {}, commands: {}, queries: { get: () => 0 } };
  expect(() => defineStateMachine({ ...valid, ...change })).toThrow(message);
});
