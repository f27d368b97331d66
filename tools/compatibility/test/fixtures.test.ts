import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { fixturesDirectory, listVersions, readFiles, recordVersion } from "../fixture.js";
import { formats } from "../formats.js";

describe.each(listVersions())("the fixtures of %s", (version, names) => {
  it.each(names)("reads %s", async (name) => {
    const files = readFiles(join(fixturesDirectory, version, name));
    await expect(formats[name]?.verify(files)).resolves.toBeUndefined();
  });
});

it("has a fixture of every format", () => {
  const recorded = new Set(listVersions().flatMap(([, names]) => names));
  expect([...recorded].sort()).toEqual(Object.keys(formats).sort());
});

it("refuses to overwrite a recorded version", async () => {
  await expect(recordVersion(join(fixturesDirectory, "0.1.0"), {})).rejects.toThrow(/never change/);
});
