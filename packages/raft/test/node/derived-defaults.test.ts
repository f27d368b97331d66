import { expect, it } from "vitest";
import { resolveRaftNodeOptions } from "../../src/node/node-options.ts";
import { resolveRaftCoreOptions } from "../../src/options.ts";

it("raises maxUncommittedBytes to maxEntryBytes unless it is set", () => {
  for (const resolve of [resolveRaftNodeOptions, resolveRaftCoreOptions]) {
    expect(resolve({ maxEntryBytes: 1e8 }).maxUncommittedBytes).toBe(1e8);
    expect(() => resolve({ maxEntryBytes: 1e8, maxUncommittedBytes: 1e7 })).toThrow(
      "must be at least maxEntryBytes",
    );
  }
});
