import { CoreError } from "@octopii/core";
import { describe, expect, it } from "vitest";
import { jsonLine, lineLogger, textLine } from "../src/log.js";

const time = "2026-01-02T03:04:05.678Z";
const error = new CoreError("OCTOPII_CORE_TIMEOUT", "It took\ntoo long.", { outcome: "unknown" });

describe("a node's log", () => {
  it("is for people: a line with what the fields hold", () => {
    expect(
      textLine(time, "warn", "A member is away.", {
        peer: 2,
        address: "10.0.0.1:7001",
        why: "no answer",
        error,
      }),
    ).toBe(
      `${time} warn  A member is away. peer=2 address=10.0.0.1:7001 why="no answer" error="It took\\ntoo long."`,
    );
  });

  it("or for programs: an object per line, whose time, level and sentence no field replaces", () => {
    const line = jsonLine(time, "warn", "A member is away.", {
      peer: 2,
      level: 9,
      bytes: 2n ** 60n,
      error,
    });
    expect(line).not.toContain("\n");
    expect(JSON.parse(line)).toMatchObject({
      time,
      level: "warn",
      message: "A member is away.",
      peer: 2,
      bytes: "1152921504606846976",
      error: { code: "OCTOPII_CORE_TIMEOUT", message: "It took\ntoo long.", outcome: "unknown" },
    });
  });

  it("leaves out what is below its level", () => {
    const lines: string[] = [];
    const logger = lineLogger((line) => lines.push(line), "info", textLine);
    logger.debug({}, "Not this.");
    logger.info({}, "This.");
    expect(lines).toEqual([expect.stringMatching(/^\S+Z info {2}This\.\n$/)]);
  });
});
