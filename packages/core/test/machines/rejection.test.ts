import {
  asClient,
  getSystem,
  members,
  startCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import {
  createClient,
  defineStateMachine,
  isRejection,
  Rejection,
  type StateMachine,
} from "../../src/index.ts";
import { bytes } from "../support/nodes.ts";

/** Starts a cluster that rejects each request, with the request's text as the code. */
async function start(data: unknown) {
  const seen: string[] = [];
  const reject = (request: Uint8Array): never => {
    const code = new TextDecoder().decode(request);
    seen.push(code);
    throw new Rejection("No.", { code, data });
  };
  return { ...(await startCallers(() => ({ apply: reject, query: reject }))), seen };
}

async function startCallers(create: () => StateMachine) {
  const cluster = await startCluster(create);
  const client = createClient(
    { addresses: members.map(({ address }) => address) },
    getSystem(cluster.world.process("client", { identity: asClient() })),
  );
  const callers = [cluster.leader(), cluster.follower(), client];
  const getError = (call: Promise<unknown>) => cluster.run(call.catch((error) => error));
  return { ...cluster, callers, getError };
}

it.each(["SOLD_OUT", "OCTOPII_UNAVAILABLE", "OCTOPII_CORE_SESSION_EXPIRED", "OCTOPII_RAFT_BUSY"])(
  "gives every caller the code %s and the data, and does not retry",
  async (code) => {
    const data = { left: 2n, seats: new Map([["a", new Date(5)]]) };
    const { run, seen, callers, getError } = await start(data);
    const expected = { name: "Rejection", message: "No.", code, data, outcome: "failed" };
    for (const caller of callers) {
      const session = await run(caller.openSession());
      expect(await getError(caller.propose(bytes(code)))).toMatchObject(expected);
      expect(await getError(session.propose(bytes(code)))).toMatchObject(expected);
      expect(await getError(caller.query(bytes(code)))).toMatchObject(expected);
      await run(session.close());
    }
    expect(seen).toHaveLength(callers.length * (2 * members.length + 1));
  },
);

it.each([
  ["too large", "x".repeat(16_000)],
  ["not plain", { run: Math.abs }],
])("keeps the code and does not halt if the data is %s", async (_, data) => {
  const { callers, getError } = await start(data);
  for (const caller of callers)
    for (const method of ["propose", "query"] as const)
      expect(await getError(caller[method](bytes("SOLD_OUT")))).toMatchObject({
        code: "SOLD_OUT",
        data: undefined,
        message: expect.stringContaining("data was omitted"),
      });
});

it("recognizes a rejection by its class, and optionally by its code", () => {
  class SoldOut extends Rejection {
    override name = "SoldOut";
  }
  const error = new SoldOut("No.", { code: "SOLD_OUT" });
  expect(isRejection(error)).toBe(true);
  expect(isRejection(error, "SOLD_OUT")).toBe(true);
  expect(isRejection(error, "OTHER")).toBe(false);
  expect(isRejection(new Rejection("No."), "OCTOPII_CORE_REJECTED")).toBe(true);
  expect(isRejection(Object.assign(new Error("No."), { code: "SOLD_OUT" }))).toBe(false);
  expect(() => new Rejection("No.", { code: 409 as never })).toThrow("code must be a string");
});

it("gives the caller of a typed command the code, and data that was part of the draft", async () => {
  const seats = new Map([["a", { guests: ["ada"], tags: new Set(["aisle"]) }]]);
  const theater = defineStateMachine({
    name: "theater",
    state: { seats },
    commands: {
      reserve(state, guest: string) {
        state.seats.get("a")?.guests.push(guest);
        throw new Rejection("No.", { code: "TAKEN", data: { seats: state.seats } });
      },
    },
    queries: { list: (state) => state.seats },
  });
  const { run, leader, follower } = await startCluster(theater.create);
  const data = { seats: new Map([["a", { guests: ["ada", "bob"], tags: new Set(["aisle"]) }]]) };
  for (const client of [
    theater.client(leader()),
    theater.client(follower()),
    theater.testClient(),
  ]) {
    const error = await run(client.reserve("bob").catch((thrown) => thrown));
    expect([error.message, error.code, error.data]).toEqual(["No.", "TAKEN", data]);
    expect(await run(client.list())).toEqual(seats);
  }
});

class NotFound extends Rejection {
  override name = "NotFound";
  readonly status = 404;
}

function throwNotFound(data: { ids: readonly number[] }): never {
  throw new NotFound("No.", { code: "NOT_FOUND", data });
}

/** Also modifies the data of each rejection, which no other caller may see. */
async function expectPlainCopies(calls: Promise<unknown>[]): Promise<void> {
  for (const error of await Promise.all(calls.map((call) => call.catch((thrown) => thrown)))) {
    expect(error).toStrictEqual(new Rejection("No.", { code: "NOT_FOUND", data: { ids: [1] } }));
    (error as { data: { ids: number[] } }).data.ids.push(2);
  }
}

it.each([
  ["synchronous", throwNotFound],
  ["asynchronous", async (data: { ids: number[] }) => throwNotFound(data)],
])("gives every caller a plain copy of a subclass that %s methods throw", async (_, fail) => {
  const state = { ids: [1] };
  const reject = () => fail(state);
  const { run, callers } = await startCallers(() => ({ apply: reject, query: reject }));
  const request = bytes("find");
  for (const caller of callers) {
    const live = caller.live(request).next();
    await run(expectPlainCopies([caller.propose(request), caller.query(request), live]));
  }
});

it("gives every caller a plain copy of a subclass that a typed handler throws", async () => {
  const people = defineStateMachine({
    name: "people",
    state: { ids: [] as number[] },
    commands: { add: ({ ids }) => ids.push(1), remove: throwNotFound },
    queries: { find: (state) => state.ids.length > 0 && throwNotFound(state) },
  });
  const { run, callers, leader } = await startCallers(people.create);
  const watchers = [...callers, ...callers].map((caller) => people.live(caller, "find"));
  for (const watcher of watchers) await run(watcher.next());
  const watched = expectPlainCopies(watchers.map((watcher) => watcher.next()));
  const testClient = people.testClient();
  await run(Promise.all([watched, testClient.add(), people.client(leader()).add()]));
  for (const client of [testClient, ...callers.map((caller) => people.client(caller))])
    await run(expectPlainCopies([client.remove(), client.find(), client.find()]));
});

it("converts a code that is no string, and halts no replica", async () => {
  const reject = (): never => {
    throw Object.assign(new Rejection("No."), { code: 404 });
  };
  const people = defineStateMachine({
    name: "people",
    state: {},
    commands: { remove: reject },
    queries: { find: reject },
  });
  const { callers, getError } = await startCallers(people.create);
  const expected = new Rejection("No.", { code: "404" });
  for (const client of [...callers.map((caller) => people.client(caller)), people.testClient()]) {
    expect(await getError(client.remove())).toStrictEqual(expected);
    expect(await getError(client.find())).toStrictEqual(expected);
  }
  for (const caller of callers)
    expect(await getError(people.live(caller, "find").next())).toStrictEqual(expected);
});
