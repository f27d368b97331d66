import { createManualTime } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { Reachability } from "../../src/network/peers/reachability.ts";
import { createEmptyKnownPeers } from "../support/scripted-connection.ts";
import { createWarningLogger } from "../support/snapshot-harness.ts";

describe("Reachability", () => {
  function countWarnings(step: (reachability: Reachability, i: number) => void): number {
    const time = createManualTime();
    const warnings: string[] = [];
    const dependencies = { clock: time.clock, logger: createWarningLogger(warnings) };
    const reachability = new Reachability(2, createEmptyKnownPeers(), dependencies);
    for (let i = 0; i < 1_200; i++) {
      step(reachability, i);
      time.advance(100);
    }
    return warnings.length;
  }

  it("repeats a warning once a minute", () => {
    expect(countWarnings((one) => one.failed("a:1", "Refused."))).toBe(2);
  });

  it("warns every five seconds at most if the cause changes or the peer flaps", () => {
    expect(countWarnings((one, i) => one.failed("a:1", `Cause ${i}.`))).toBe(24);
    expect(
      countWarnings((one, i) => (i % 2 ? one.connected("a:1") : one.failed("a:1", "Refused."))),
    ).toBe(24);
  });
});
