import { describe, expect, it } from "vitest";
import { defineError, defineErrorGuard } from "../src/index.ts";

const PlainError = defineError("PlainError");
const FullError = defineError("FullError", { outcome: "failed", details: {} });

describe("defineError", () => {
  it("creates a distinct, named subclass of Error", () => {
    const error = new PlainError("A_B", "Failed.");
    expect(error).toBeInstanceOf(Error);
    expect(error).not.toBeInstanceOf(FullError);
    expect([PlainError.name, String(error)]).toEqual(["PlainError", "PlainError: Failed."]);
    expect({ ...error }).toStrictEqual({ name: "PlainError", code: "A_B" });
    expect(error).not.toHaveProperty("cause");
  });

  it("uses the defaults unless the options override them", () => {
    const error = new FullError("A_B", "");
    expect(error).toMatchObject({ outcome: "failed", details: {} });
    expect(error.details).not.toBe(new FullError("A_B", "").details);
    const options = { outcome: "unknown", details: { peer: 1 }, cause: error } as const;
    expect(new FullError("A_B", "", options)).toMatchObject(options);
  });
});

describe("defineErrorGuard", () => {
  it("matches any copy by its name", () => {
    const guard = defineErrorGuard("PlainError");
    const error = new (defineError("PlainError"))("A_B", "");
    expect([guard(error), guard(error, "A_B"), guard(error, "A_C")]).toEqual([true, true, false]);
    for (const other of [new FullError("B_B", ""), new Error(), { ...error }, null])
      expect(guard(other)).toBe(false);
  });
});
