import { resolveWalrusOptions, walrusDefaults } from "@octopii/walrus";
import { describe, expect, it } from "vitest";
import { getLogLimits } from "../src/storage/log/log-limits.js";

const mebibyte = 1024 * 1024;

describe("the limits of a node's log", () => {
  it("are the log's own where Raft's are", () => {
    const { maxRecordBytes, maxQueuedBytes } = walrusDefaults;
    expect(getLogLimits(16 * mebibyte, {})).toEqual({ maxRecordBytes, maxQueuedBytes });
  });

  it("take the longest entry, and all that Raft may have under way", () => {
    const { maxRecordBytes, maxQueuedBytes } = getLogLimits(200 * mebibyte, {
      maxUncommittedBytes: 500 * mebibyte,
    });
    expect(maxRecordBytes).toBeGreaterThan(200 * mebibyte);
    expect(maxQueuedBytes).toBeGreaterThanOrEqual(700 * mebibyte);
    expect(
      getLogLimits(mebibyte, { maxInflightBytes: 256 * mebibyte }).maxQueuedBytes,
    ).toBeGreaterThan(257 * mebibyte);
  });

  it("are never more than the log can be set to", () => {
    const limits = getLogLimits(Number.MAX_SAFE_INTEGER, {
      maxUncommittedBytes: Number.MAX_SAFE_INTEGER,
    });
    expect(() => resolveWalrusOptions({ directory: "/log", ...limits })).not.toThrow();
  });
});
