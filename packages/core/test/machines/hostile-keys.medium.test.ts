import { describe, expect, it, onTestFinished } from "vitest";
import { copySnapshot, ScriptedReplica } from "../support/typed-replica.ts";

/** Does what `target[a][b] = value` does with the keys of a caller. */
function assignPath(target: object, path: string): void {
  const keys = path.split(".");
  const parent = keys.slice(0, -1).reduce((object, key) => object[key as never], target);
  Reflect.set(parent, keys.at(-1) as string, {});
}

const builtIns = [Object, Object.prototype, Object.prototype.toString, Array, Array.prototype];
const describeBuiltIns = () =>
  [...builtIns, Object.keys, String.prototype, Set.prototype, Function.prototype].map((builtIn) => [
    Object.getPrototypeOf(builtIn),
    Object.entries(Object.getOwnPropertyDescriptors(builtIn)),
  ]);

describe.each([3, 300])("with %i items", (size) => {
  const createReplica = () => {
    const seats = Array<unknown>(size).fill(null);
    const users: Record<string, { visits?: number }> = Object.fromEntries(
      seats.map((_, id) => [id, {}]),
    );
    return new ScriptedReplica({ seats, users });
  };

  it.each([1_000, 2e9, 2 ** 32, -1, 1.5, Number.NaN, "length", "__proto__", "constructor"])(
    "fails only the command that assigns the index %s",
    async (index) => {
      const replica = createReplica();
      const { digest } = replica;
      const reserve = replica.write(({ seats }) => {
        seats[index as number] = 2e9;
        return seats.filter(Boolean).length;
      });
      await expect(reserve).rejects.toThrow(/holes|named properties/);
      expect(replica.digest).toBe(digest);
    },
  );

  it("visits no hole of an array that a handler creates", async () => {
    const replica = createReplica();
    const createSeats = () => Object.assign([], { 2e9: "guest" });
    await expect(
      replica.write((state) => void Object.assign(state, { seats: createSeats() })),
    ).rejects.toThrow("holes");
    await expect(replica.write(createSeats)).rejects.toThrow("more than 250000");
    await expect(replica.read(createSeats)).rejects.toThrow("more than 250000");
  });

  it("stores __proto__ and constructor as ordinary keys", async () => {
    const [replica, restored] = [createReplica(), createReplica()];
    const [proto, inherited] = ["__proto__", "constructor"] as [string, string];
    await replica.write(({ users }) => {
      users[proto] ??= {};
      users[proto].visits = 1;
      users[inherited] = { visits: 2 };
    });
    await copySnapshot(replica.machine, restored.machine);
    for (const one of [replica, restored])
      expect(await one.read(({ users }) => Object.entries(users).slice(size))).toEqual([
        [proto, { visits: 1 }],
        [inherited, { visits: 2 }],
      ]);
    expect("visits" in {}).toBe(false);
  });

  it.each([
    "users.constructor.visits",
    "users.constructor.keys",
    "users.constructor.__proto__",
    "users.constructor.prototype.isAdmin",
    "users.constructor.prototype.get",
    "users.toString.call",
    "users.toString.__proto__.apply",
    "seats.constructor.isArray",
    "seats.constructor.prototype.push",
    "users.constructor.keys.call",
    "list.__proto__.push",
    "name.__proto__.slice",
    "tags.constructor.prototype.values",
    "__proto__.isAdmin",
    "__proto__.hasOwnProperty",
  ])("fails a command that assigns %s, and undoes the change", async (path) => {
    const before = describeBuiltIns();
    const command = createReplica().write(
      (state) => assignPath({ ...state, list: [], name: "", tags: new Set() }, path),
      path,
    );
    await expect(command).rejects.toThrow("changed a built-in object");
    expect(describeBuiltIns()).toEqual(before);
  });
});

it("hands out no shared function as the method of an array", async () => {
  await new ScriptedReplica([0]).write((items) => assignPath(items, "concat.apply"));
  expect(Object.keys(Array.prototype.concat)).toEqual([]);
});

it("undoes the change of a query, and of a handler that then throws", async () => {
  const query = new ScriptedReplica({}).read(() => {
    assignPath({}, "__proto__.isAdmin");
    throw new Error("Late.");
  });
  await expect(query).rejects.toThrow("changed a built-in object");
  expect("isAdmin" in {}).toBe(false);
});

it("keeps what the application has added to a built-in object", async () => {
  const replica = new ScriptedReplica({});
  await replica.write(() => 0);
  Object.assign(Object, { assigned: 1 });
  onTestFinished(() => {
    for (const key of ["assigned", "defined"]) Reflect.deleteProperty(Object, key);
  });
  await replica.write(() => 0);
  Object.defineProperty(Object, "defined", { value: 2, configurable: true });
  await expect(replica.write(() => assignPath({}, "constructor.a"))).rejects.toThrow("built-in");
  expect([Reflect.get(Object, "assigned"), Reflect.get(Object, "defined")]).toEqual([1, 2]);
});
