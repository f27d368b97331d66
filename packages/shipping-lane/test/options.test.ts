import { describe, expect, it } from "vitest";
import {
  createShippingLane,
  isLaneError,
  LaneError,
  resolveShippingLaneOptions,
} from "../src/index.ts";
import { captureError, content, LaneHarness } from "./support/harness.ts";

describe("options and errors", () => {
  it("reports all invalid options in one error", () => {
    expect(() =>
      createShippingLane(
        {},
        { chunkBytes: 1, maxReceivingPerPeer: 0, ...({ colour: "red" } as object) },
      ),
    ).toThrow(
      /colour is not an option; chunkBytes must be an integer from 1024 to 4194304, not 1; maxReceiving/,
    );
    expect(resolveShippingLaneOptions({ chunkBytes: 2_048 })).toEqual({
      ...resolveShippingLaneOptions(),
      chunkBytes: 2_048,
    });
  });

  it("validates per-transfer options", async () => {
    const harness = await LaneHarness.open();
    const connection = await harness.connect();
    expect(
      await captureError(
        harness.sender.sendBytes(connection, content(1), { name: "x", noProgressTimeoutMs: 0 }),
      ),
    ).toMatchObject({ code: "OCTOPII_INVALID_ARGUMENT" });
    let received: unknown = null;
    harness.receiver.onOffer = async (offer) => {
      received = await captureError((async () => offer.toMemory({ maxBytes: -1 }))());
    };
    expect(
      await captureError(
        harness.wait(harness.sender.sendBytes(connection, content(1), { name: "x" })),
      ),
    ).toMatchObject({ name: "LaneError" });
    expect(received).toMatchObject({ code: "OCTOPII_INVALID_ARGUMENT" });
  });

  it("recognises a LaneError by its shape", () => {
    const error = new LaneError("OCTOPII_LANE_BUSY", "Busy.");
    expect(isLaneError(error)).toBe(true);
    expect(isLaneError(error, "OCTOPII_LANE_BUSY")).toBe(true);
    expect(isLaneError(error, "OCTOPII_LANE_EXISTS")).toBe(false);
    expect(
      isLaneError(
        Object.assign(new Error("x"), { name: "LaneError", code: "OCTOPII_LANE_BUSY" }),
        "OCTOPII_LANE_BUSY",
      ),
    ).toBe(true);
    expect(isLaneError({ name: "LaneError" })).toBe(false);
  });
});
