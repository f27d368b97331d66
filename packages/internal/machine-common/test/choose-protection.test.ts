import { expect, it } from "vitest";
import { chooseProtection } from "../src/io/protect-built-ins.ts";

it.each(["__proto__", "constructor"])("finds %s at each place of a call", (key) => {
  for (const filler of ["x", "o", "xo", "pro_to "])
    for (const after of [0, 1, 9, 2_000])
      for (let before = 0; before < 24; before++) {
        const choose = (text: string): string =>
          chooseProtection(
            Buffer.from("".padEnd(before, filler) + text + "".padEnd(after, filler)),
          );
        expect(choose(key)).toBe("all");
        expect(choose(key.replace("r", "s"))).toBe("common");
      }
});
