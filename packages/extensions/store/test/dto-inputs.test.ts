import { expect, it } from "vitest";
import { defineStore } from "../src/index.ts";
import { testStore } from "../src/testing.ts";

class Line {
  sku = "tea";
}
class Dated {
  at = new Date(1_000);
}
class Order extends Dated {
  lines = [new Line()];
  gifts = new Map([["ada", new Line()]]);
}
class Price {
  readonly #cents = 5;
  get cents() {
    return this.#cents;
  }
}

// A result must be plain data, so these handlers would fail if they received an instance.
const definition = defineStore({
  name: "orders",
  commands: { write: (_, input: unknown) => input },
  queries: { read: (_, input: unknown) => input },
  jobs: { echo: async (input: unknown) => input },
});

it("passes nested DTOs to every kind of handler as plain data", async () => {
  await using t = await testStore(definition);
  const plain = structuredClone(new Order());
  expect(await t.commands.write(new Order())).toStrictEqual(plain);
  expect(await t.queries.read(new Order())).toStrictEqual(plain);
  expect((await t.live.read(new Order()).next()).value?.result).toStrictEqual(plain);
  expect(await t.jobs.wait(await t.jobs.enqueue("echo", new Order()))).toStrictEqual(plain);
});

it.each([
  ["an accessor", new Price()],
  ["an inherited accessor", new (class extends Price {})()],
  ["a built-in base class", new (class extends Set {})([1])],
  ["a hidden field", Object.defineProperty(new Line(), "cents", { value: 5 })],
  ["a symbol as a key", Object.assign(new Line(), { [Symbol("cents")]: 5 })],
  ["the message of an error", new (class extends Error {})("No price.")],
  ["inherited data", Object.create({ sku: "tea" })],
])("refuses an input with %s, which a copy would lose", async (_, price) => {
  await using t = await testStore(definition);
  await expect(t.commands.write(Object.assign(new Line(), { price }))).rejects.toMatchObject({
    code: "OCTOPII_STORE_INVALID_VALUE",
    message: expect.stringContaining("value.price"),
  });
});
