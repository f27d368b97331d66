import { expect, it, onTestFinished, vi } from "vitest";
import { createShippingLane } from "../src/index.ts";
import { content, Pair } from "./support/harness.ts";

it("prints a failed callback to stderr by default", async () => {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const pair = await Pair.open();
  pair.receiver.onOffer = async (offer) => {
    await offer.toMemory();
  };
  const lane = createShippingLane({ clock: pair.time.clock, scheduler: pair.time.scheduler });
  const onProgress = (): void => {
    throw new Error("disk full");
  };
  await pair.settle(lane.sendBytes(await pair.connect(), content(10), { name: "m", onProgress }));
  await expect.poll(() => write.mock.calls.join()).toMatch(/Progress callback failed .*disk full/);
});
