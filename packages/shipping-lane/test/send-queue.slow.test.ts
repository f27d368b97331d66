import { expect, it } from "vitest";
import { captureError, content, Pair } from "./support/harness.ts";

it("rejects outgoing transfers once 65,536 wait, and cancels the waiting ones", async () => {
  const pair = await Pair.open({ maxSendingPerConnection: 1 });
  const connection = await pair.connect();
  const controller = new AbortController();
  const [bytes, options] = [content(1), { name: "x", signal: controller.signal }];
  const send = () => captureError(pair.sender.sendBytes(connection, bytes, options));
  const sending = Array.from({ length: 1 + 65_536 }, send);
  const rejected = send();
  controller.abort("cancelled");
  expect(await rejected).toMatchObject({ code: "OCTOPII_LANE_BUSY", outcome: "failed" });
  expect(new Set(await Promise.all(sending))).toEqual(new Set(["cancelled"]));
  expect(pair.sender.stats()).toMatchObject({ sending: 0, waiting: 0 });
});
