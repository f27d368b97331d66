import { resolveWalrusOptions, walrusDefaults } from "@octopii/walrus";
import { describe, expect, it } from "vitest";
import { getLogLimits } from "../../src/storage/log-limits.ts";

const mebibyte = 1024 * 1024;

describe("getLogLimits()", () => {
  it("returns the WAL defaults for the Raft defaults", () => {
    const { maxRecordBytes, maxQueuedBytes } = walrusDefaults;
    expect(getLogLimits({ maxEntryBytes: 16 * mebibyte })).toEqual({
      maxRecordBytes,
      maxQueuedBytes,
    });
  });

  it("fits the largest entry and all data that Raft may have in flight", () => {
    const { maxRecordBytes, maxQueuedBytes } = getLogLimits({
      maxEntryBytes: 200 * mebibyte,
      maxUncommittedBytes: 500 * mebibyte,
    });
    expect(maxRecordBytes).toBeGreaterThan(200 * mebibyte);
    expect(maxQueuedBytes).toBeGreaterThanOrEqual(700 * mebibyte);
    expect(
      getLogLimits({ maxEntryBytes: mebibyte, maxInflightBytes: 256 * mebibyte }).maxQueuedBytes,
    ).toBeGreaterThan(257 * mebibyte);
  });

  it("never exceeds the maximum that the WAL accepts", () => {
    const limits = getLogLimits({
      maxEntryBytes: Number.MAX_SAFE_INTEGER,
      maxUncommittedBytes: Number.MAX_SAFE_INTEGER,
    });
    expect(() => resolveWalrusOptions({ directory: "/log", ...limits })).not.toThrow();
  });
});
