import { prepareExample } from "@octopii/test-helpers/prepare-example";
import { expect, it } from "vitest";

it("keeps its entries and cursors between two runs", { timeout: 90_000 }, async () => {
  const example = prepareExample("wal");
  const first = await example.run("main.ts", example.directory);
  expect(first.split("\n")).toEqual(
    expect.arrayContaining([
      "a new log",
      "orders: 5, audit: 2",
      "billing: tea, coffee",
      "shipping: tea, cocoa, milk, water",
      "billing resumes: cocoa, milk, water",
      "shipping resumes: coffee",
      "tail: all shipped",
      "the newest: water",
      "audit: 0, closed cleanly before: true",
    ]),
  );
  const second = await example.run("main.ts", example.directory);
  expect(second.split("\n")).toEqual(
    expect.arrayContaining([
      "5 orders from earlier runs",
      "orders: 10, audit: 2",
      "billing: tea, coffee",
      "the newest: water",
    ]),
  );
});
