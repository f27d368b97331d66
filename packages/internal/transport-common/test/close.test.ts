import { describe, expect, it } from "vitest";
import { truncateReason } from "../src/close.ts";

describe("truncateReason", () => {
  it("does not split a character", () => {
    expect(truncateReason("short")).toBe("short");
    const cut = truncateReason("ä".repeat(400));
    expect(cut).toBe("ä".repeat(256));
    expect(truncateReason(`a${"€".repeat(400)}`)).toBe(`a${"€".repeat(170)}`);
  });
});
