import { formatLogLine } from "@octopii/common";
import { CoreError } from "@octopii/core";
import { createLineLogger, jsonLine } from "@octopii/system";
import { describe, expect, it } from "vitest";

const time = "2026-01-02T03:04:05.678Z";
const error = new CoreError("OCTOPII_TIMEOUT", "It took\ntoo long.", { outcome: "unknown" });

describe("the node logger", () => {
  it("formats text lines with name=value fields", () => {
    expect(
      formatLogLine(time, "warn", "Peer unreachable", {
        peer: 2,
        address: "10.0.0.1:7001",
        reason: "no response",
        error,
      }),
    ).toBe(
      `${time} warn  Peer unreachable peer=2 address=10.0.0.1:7001 reason="no response" error="It took\\ntoo long."`,
    );
  });

  it("formats JSON lines whose time, level and message no field overrides", () => {
    const line = jsonLine(time, "warn", "Peer unreachable", {
      peer: 2,
      level: 9,
      bytes: 2n ** 60n,
      error,
    });
    expect(line).not.toContain("\n");
    expect(JSON.parse(line)).toMatchObject({
      time,
      level: "warn",
      message: "Peer unreachable",
      peer: 2,
      bytes: "1152921504606846976",
      error: { code: "OCTOPII_TIMEOUT", message: "It took\ntoo long.", outcome: "unknown" },
    });
  });

  it("drops messages below its level", () => {
    const lines: string[] = [];
    const logger = createLineLogger((line) => lines.push(line), "info", formatLogLine);
    logger.debug({}, "Not this.");
    logger.info({}, "This.");
    expect(lines).toEqual([expect.stringMatching(/^\S+Z info {2}This\.\n$/)]);
  });
});
