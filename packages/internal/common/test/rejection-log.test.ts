import { describe, expect, it } from "vitest";
import { RejectionLog } from "../src/rejection-log.ts";

describe("RejectionLog", () => {
  const createFixture = () => {
    const time = { now: 0 };
    const levels: string[] = [];
    const at = (level: string) => () => void levels.push(level);
    const logger = {
      trace: at("trace"),
      debug: at("debug"),
      info: at("info"),
      warn: at("warn"),
      error: at("error"),
    };
    return {
      time,
      levels,
      log: new RejectionLog({ now: () => time.now, wallTime: () => 0 }, logger),
    };
  };

  it("warns once per host and reason, regardless of the port", () => {
    const { time, levels, log } = createFixture();
    for (let port = 1; port <= 3; port += 1) log.record(`10.0.0.1:${port}`, "expired");
    log.record("10.0.0.1:9", "wrong cluster");
    log.record("[::1]:9", "expired");
    time.now = 11 * 60 * 1000;
    log.record("10.0.0.1:4", "expired");
    expect(levels).toEqual(["warn", "debug", "debug", "warn", "warn", "warn"]);
  });

  it("bounds the warnings and the remembered entries, whatever the hosts and reasons", () => {
    const { time, levels, log } = createFixture();
    for (let i = 0; i < 1_000; i += 1) log.record(`10.0.0.${i % 250}:1`, `reason ${i}`);
    expect(levels.filter((level) => level === "warn")).toHaveLength(64);
    time.now = 11 * 60 * 1000;
    log.record("10.0.0.1:1", "reason 999");
    expect(levels.slice(-2)).toEqual(["debug", "warn"]);
  });
});
