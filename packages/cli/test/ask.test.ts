import { CoreError } from "@octopii/core";
import { expect, it, vi } from "vitest";
import { change } from "../src/ask.js";

const late = new CoreError(
  "OCTOPII_CORE_TIMEOUT",
  "The learner had not caught up; it stays a learner.",
  { outcome: "failed" },
);

it("passes on why a newcomer got no vote in time, blames no majority, and does not ask again with what is left", async () => {
  const call = vi.fn(() => Promise.reject(late));
  await expect(
    change(call, { what: "node 4 has a vote", check: "octopii members", waitsForNewcomer: true }),
  ).rejects.toMatchObject({
    outcome: "failed",
    message: `${late.message} --timeout gives it longer than 10 s; "octopii members" shows what is there.`,
  });
  expect(call).toHaveBeenCalledOnce();
});
