import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { writeFiles } from "../../shared/files.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { run, runStep } from "../../shared/run.ts";
import { copyTemplate } from "./template-project.ts";

const tsc = join(repositoryRoot, "node_modules/typescript-native/bin/tsc");
const modern = `
  const day: Temporal.PlainDate = Temporal.PlainDate.from("2030-01-31").add({ months: 1 });
  const days: string[] = new Map<number, string[]>().getOrInsert(1, [day.toString()]);
  console.log((await Array.fromAsync(days)).join());`;

it.each(["core", "starter"] as const)(
  "makes tsc accept what Node.js runs, and reject what it cannot, in the template %s",
  async (template) => {
    const cwd = copyTemplate(template);
    writeFileSync(join(cwd, "src/modern.ts"), modern);
    expect(await runStep({ cwd }, process.execPath, "src/modern.ts")).toBe("2030-02-28\n");

    writeFiles(cwd, [
      ["src/enum.ts", "export enum Kind { one }"],
      ["src/import.ts", 'import { AddressInfo } from "node:net"; export type A = AddressInfo;'],
    ]);
    const { output } = await run(process.execPath, [tsc], { cwd, timeoutMs: 100_000 });
    expect(output.trim().split("\n")).toEqual([
      expect.stringMatching(/^src.enum\.ts.*erasableSyntaxOnly/),
      expect.stringMatching(/^src.import\.ts.*verbatimModuleSyntax/),
    ]);
  },
);
