import fs from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { TransportHarness } from "./support/transport-harness.ts";

// Windows refuses to rename over a file that is open or read-only.
it.each([
  ["writable", 0o644],
  ["read-only", 0o444],
])("replaces a tree of %s files on a real disk", async (_, mode) => {
  const harness = await TransportHarness.open("memory");
  onTestFinished(() => harness.close());
  const at = (path: string): string => `${harness.directory}/${path}`;
  for (const path of ["tree", "in"]) fs.mkdirSync(at(path));
  harness.receiver.onOffer = async (offer) => {
    await offer.saveTo(at(`in/${offer.name}`), { recursive: true, replace: true });
  };
  const connection = await harness.dial();
  const sender = harness.lane();
  // Many small files are written by a thread, and a large one on its own.
  const counts = [...Array.from({ length: 40 }, (_, index) => index + 1), 500_000];
  for (const text of ["old", "newer"]) {
    for (const count of counts) {
      fs.rmSync(at(`tree/${count}`), { force: true });
      fs.writeFileSync(at(`tree/${count}`), text.repeat(count), { mode });
    }
    await sender.sendDirectory(connection, at("tree"));
    const isCopied = (count: number): boolean =>
      fs.readFileSync(at(`in/tree/${count}`), "utf8") === text.repeat(count);
    expect(counts.filter(isCopied)).toEqual(counts);
  }
});
