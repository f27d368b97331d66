import { CoreError } from "@octopii/core";
import { expect, it, vi } from "vitest";
import { runChange } from "../src/client/requests.ts";

const late = new CoreError(
  "OCTOPII_TIMEOUT",
  "The learner had not caught up; it stays a learner.",
  { outcome: "failed" },
);

it("keeps the cause of a promotion timeout and does not retry", async () => {
  const call = vi.fn(() => Promise.reject(late));
  await expect(
    runChange(call, { what: "node 4 has a vote", check: "octopii members", waitsForCatchUp: true }),
  ).rejects.toMatchObject({
    outcome: "failed",
    message: `${late.message} Use --timeout to wait longer than 10 s, and "octopii members" to check the current state.`,
  });
  expect(call).toHaveBeenCalledOnce();
});
