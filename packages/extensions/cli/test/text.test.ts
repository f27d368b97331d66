import { describe, expect, it } from "vitest";
import {
  escapeText,
  formatDuration,
  formatSize,
  measureWidth,
  truncate,
  wantsColour,
  wrap,
} from "../src/terminal/text.ts";

describe("escapeText", () => {
  it("keeps printable text", () => {
    expect(escapeText("grün 你好")).toBe("grün 你好");
  });

  it("escapes control and bidirectional formatting characters", () => {
    expect(escapeText("a\x1b[2Jb\x07\r\n\t\u202ec")).toBe(
      "a\\u001b[2Jb\\u0007\\u000d\\u000a\\u0009\\u202ec",
    );
  });
});

describe("text width", () => {
  it("counts columns, not characters", () => {
    expect(measureWidth("abc")).toBe(3);
    expect(measureWidth("\x1b[31mabc\x1b[39m")).toBe(3);
    expect(measureWidth("你好")).toBe(4);
    expect(measureWidth("e\u0301")).toBe(1);
    expect(measureWidth("🐙")).toBe(2);
  });

  it("is respected when truncating", () => {
    expect(truncate("你好你好", 5)).toBe("你好…");
    expect(truncate("short", 5)).toBe("short");
    expect(truncate("longer", 0)).toBe("");
  });
});

describe("wrap", () => {
  it("breaks between words, and keeps the indent", () => {
    expect(wrap("  one two three four", 11)).toEqual(["  one two", "  three", "  four"]);
    expect(wrap("one two three four", 13)).toEqual(["one two three", "four"]);
    expect(wrap("put KEY  stores it somewhere safe", 20, 9)).toEqual([
      "put KEY  stores it",
      "         somewhere",
      "         safe",
    ]);
  });

  it("leaves text that fits unchanged, including spaces", () => {
    expect(wrap("  a   b  ", 9)).toEqual(["  a   b  "]);
    expect(wrap("x".repeat(1_000), Number.POSITIVE_INFINITY)).toEqual(["x".repeat(1_000)]);
    expect(wrap("", 10)).toEqual([""]);
  });

  it("splits only overlong words and reduces an indent that is too wide", () => {
    expect(wrap("  see /a/very/long/path now", 10)).toEqual([
      "  see",
      "  /a/very/",
      "  long/pat",
      "  h now",
    ]);
    expect(wrap("        abcdef ghi", 10, 8)).toEqual(["        ab", "  cdef ghi"]);
    expect(wrap("你好你好", 5)).toEqual(["你好", "你好"]);
  });

  it("preserves line breaks", () => {
    expect(wrap("  Error: x\n    at y", 40)).toEqual(["  Error: x", "    at y"]);
  });
});

describe("formatSize and formatDuration", () => {
  it("choose a suitable unit", () => {
    expect([0, 1_023, 1_024, 10 * 1_024, 3_500_000].map(formatSize)).toEqual([
      "0 B",
      "1023 B",
      "1.0 KiB",
      "10.0 KiB",
      "3.3 MiB",
    ]);
    expect([1.234, 99.6, 1_540].map(formatDuration)).toEqual(["1.2 ms", "100 ms", "1.5 s"]);
  });
});

describe("colours", () => {
  it("are used only on a capable terminal without NO_COLOR", () => {
    expect(wantsColour({ isTTY: true }, { TERM: "xterm" })).toBe(true);
    expect(wantsColour({ isTTY: true }, { NO_COLOR: "" })).toBe(true);
    expect(wantsColour({ isTTY: true }, { NO_COLOR: "1" })).toBe(false);
    expect(wantsColour({ isTTY: true }, { TERM: "dumb" })).toBe(false);
    expect(wantsColour({}, {})).toBe(false);
  });
});
