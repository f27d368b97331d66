import { expect, it } from "vitest";
import { resolveRaftNodeOptions } from "../../src/node/node-options.js";
import { resolveRaftCoreOptions } from "../../src/options.js";

it("raises maxUncommittedBytes to maxEntryBytes unless it is set", () => {
  for (const resolve of [resolveRaftNodeOptions, resolveRaftCoreOptions]) {
    expect(resolve({ maxEntryBytes: 1e8 }).maxUncommittedBytes).toBe(1e8);
    expect(() => resolve({ maxEntryBytes: 1e8, maxUncommittedBytes: 1e7 })).toThrow(
      "must be at least maxEntryBytes",
    );
  }
});
