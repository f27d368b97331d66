import { prepareExample } from "@octopii/test-helpers/prepare-example";
import { expect, it } from "vitest";

it("runs as its README describes", async () => {
  const output = await prepareExample("runtime").run("main.ts");
  expect(output.split("\n")).toEqual(
    expect.arrayContaining([
      "63951 primes below 800000; heartbeat kept running: true",
      "the endless call was aborted: Error: too long",
      "10 of 11 calls accepted",
      "printer failed: Error: out of ink",
      "joined: Error: out of ink",
      "last work: saved, heartbeat: cancelled, abandoned: 0",
    ]),
  );
});
