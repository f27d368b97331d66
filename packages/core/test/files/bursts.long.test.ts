import { it } from "vitest";
import { type Burst, expectHarmlessBurst } from "./burst.ts";

const bursts: Burst[] = [];
for (const [count, size] of [
  [1_000, 30_000],
  [300, 100_000],
  [64, 200_000],
  [64, 300_000],
] as const)
  for (const mbits of [1, 10, 100, 1_000])
    for (const roundTripMs of [1, 20, 200])
      for (const caller of ["leader", "follower"] as const)
        bursts.push({ count, size, mbits, roundTripMs, caller });

it.each(bursts)(
  "puts $count files of $size bytes on the $caller, at $mbits Mbit/s and $roundTripMs ms",
  expectHarmlessBurst,
);
