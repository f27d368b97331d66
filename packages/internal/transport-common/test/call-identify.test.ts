import { expect, it } from "vitest";
import { callIdentify } from "../src/call-identify.ts";

it.each([undefined, true, { accepted: Promise.resolve(false) }])(
  "rejects the peer if identify() returns %o",
  (result) => {
    expect(callIdentify(() => result as never, [])).toEqual({
      accepted: false,
      reason: expect.stringContaining("identify(): its result must be"),
    });
  },
);
