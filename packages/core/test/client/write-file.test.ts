import { mkdtempDisposableSync, readdirSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { nodeFileSystem, systemRandom } from "@octopii/system";
import { expect, it } from "vitest";
import { writeFile } from "../../src/client/write-backup.ts";

it("writes a backup whose name has the greatest length that the file system allows", async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), "octopii-"));
  const name = "b".repeat(255);
  const dependencies = { fileSystem: nodeFileSystem, random: systemRandom };
  await writeFile([Buffer.from("backup")], join(directory.path, name), dependencies);
  expect(readdirSync(directory.path)).toEqual([name]);
  expect(readFileSync(join(directory.path, name), "utf8")).toBe("backup");
});
