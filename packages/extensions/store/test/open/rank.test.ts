import { expect, it } from "vitest";
import { getStanding, type Server } from "../../src/node/open/rank.ts";

const server = (version: number, release: number, rest?: Partial<Server>): Server => ({
  version,
  release,
  reloadedAt: 0,
  hasFailed: false,
  ...rest,
});
const failed = { hasFailed: true };

it.each([
  ["a higher release", server(2, 2), server(2, 1)],
  ["the version that needs no migration", server(2, 1), server(3, 2)],
  ["the earlier of two migrations", server(3, 1), server(4, 2)],
  ["a lower release to one that has failed", server(2, 1), server(2, 2, failed)],
  ["a failed server to a migration", server(2, 1, failed), server(3, 2)],
  ["the last hot reload", server(2, 0, { reloadedAt: 2 }), server(2, 0, { reloadedAt: 1 })],
])("prefers %s", (_, higher, lower) => {
  expect(getStanding(higher, [lower], 2)).toBe("first");
  expect(getStanding(lower, [higher], 2)).toBe("outranked");
  expect(getStanding(higher, [lower, higher], 2)).toBe("tied");
  expect(getStanding(lower, [], 2)).toBe("first");
});

it("lets another process run the node only if there is no server", () => {
  expect(getStanding(null, [], 2)).toBe("tied");
  expect(getStanding(null, [server(2, 0, failed)], 2)).toBe("outranked");
});

it("ranks a server that is too old for the data as a script", () => {
  expect(getStanding(server(3, 1), [server(1, 2)], 2)).toBe("first");
  expect(getStanding(server(1, 2), [server(3, 1)], 2)).toBe("outranked");
  expect(getStanding(server(1, 2), [], 2)).toBe("tied");
  expect(getStanding(null, [server(1, 2)], 2)).toBe("tied");
});
