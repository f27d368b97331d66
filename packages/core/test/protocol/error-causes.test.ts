import { expect, test } from "vitest";
import { toRpcError } from "../../src/protocol/error-mapping.ts";
import { CoreError } from "../../src/types/errors.ts";

test("puts the cause in the message of an RPC error, because only the message is sent", () => {
  const cause = Object.assign(new Error("too many open files"), { code: "EMFILE" });
  const error = new CoreError("OCTOPII_INTERNAL", "The call failed.", { cause });
  expect(toRpcError(error)).toMatchObject({
    message: "The call failed. Cause: EMFILE: too many open files.",
  });
});
