import { chownSync } from "node:fs";
import { it } from "vitest";
import { temporaryDirectory } from "./support/directories.ts";
import { expectRefusal, writeModule } from "./support/transport-module.ts";

const directory = temporaryDirectory();

for (const part of ["config", "module", "folder"] as const)
  it(`runs no code if another user owns the ${part}`, async ({ skip }) => {
    skip(process.geteuid?.() !== 0, "It needs root.");
    const files = writeModule(directory, `foreign-${part}`);
    chownSync(files[part], 12_345, 12_345);
    await expectRefusal(files, "another user can change");
  });
