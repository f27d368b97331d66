import type { Transport } from "@octopii/interfaces";
import { expect, it, vi } from "vitest";
import { ServerList } from "../../src/channel/server-list.ts";

function createList(records: string[]) {
  const resolve = vi.fn(async () => records);
  const transport: Transport = { resolve, connect: vi.fn(), listen: vi.fn(), close: vi.fn() };
  const clock = { now: vi.fn(() => 0), wallTime: () => 0 };
  const owner = { onRemoved: () => undefined, release: () => true };
  return { list: new ServerList(["db:1"], { transport, clock }, owner), resolve, clock };
}

it("looks a name up at most once a second", () => {
  const { list, resolve, clock } = createList([]);
  const lookups = [0, 999, 1_000].map((nowMs) => {
    clock.now.mockReturnValue(nowMs);
    list.refresh("db:1");
    return resolve.mock.calls.length;
  });
  expect(lookups).toEqual([1, 1, 2]);
});

it.each([
  { records: ["10.0.0.1:1", "[fd00::1]:1"], count: 1 },
  { records: ["10.0.0.1:1", "10.0.0.2:1"], count: 2 },
  { records: ["[fd00::1]:1", "[fd00::2]:1"], count: 2 },
])("counts the records $records as $count servers", async ({ records, count }) => {
  const { list } = createList(records);
  list.refresh("db:1");
  await Promise.resolve();
  expect(list.servers).toHaveLength(count);
  expect(list.addresses).toContain("db:1");
});
