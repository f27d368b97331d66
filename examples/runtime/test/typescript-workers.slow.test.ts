import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";

const files = {
  "package.json": '{ "type": "module" }',
  "helper.ts": "export enum Word { Ts = 'ts' }",
  "a.ts": `
    import { transferred } from "@octopii/runtime";
    import { Word } from "./helper.js";
    export default () => transferred<Word>(Word.Ts, []);`,
  "b.mts": "export default (): string => 'mts';",
  "c.cts": "export default (): string => 'cts';",
  "d.tsx": "export default (): string => 'tsx';",
  "both.js": "export default () => 'compiled';",
  "both.ts": "export default () => 'source';",
  "broken.ts": "throw new Error('no database' as string);",
  "main.ts": `
    import { createRuntime, defineWorkerTask } from "@octopii/runtime";
    const runtime = createRuntime({ workers: 1 });
    for (const file of process.argv.slice(2)) {
      const task = defineWorkerTask(new URL(file, import.meta.url));
      console.log(await runtime.run(task, undefined).catch((error) => error.message));
    }
    await runtime.close();`,
};

it.for(["--import=tsx", "node_modules/tsx/dist/cli.mjs"])(
  "loads a worker's TypeScript source by its compiled name, with node %s",
  { timeout: 120_000 },
  async (loader) => {
    const cwd = mkdtempSync(join(tmpdir(), "octopii-workers-"));
    onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
    mkdirSync(join(cwd, "node_modules"));
    const links = {
      "@octopii": "../node_modules/@octopii",
      tsx: "../../../tools/node_modules/tsx",
    };
    for (const [name, path] of Object.entries(links))
      symlinkSync(join(import.meta.dirname, path), join(cwd, "node_modules", name), "junction");
    for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
    const expected = {
      "a.js": "ts",
      "a.ts": "ts",
      "b.mjs": "mts",
      "c.cjs": "cts",
      "d.js": "tsx",
      "both.js": "compiled",
      "broken.js": "no database",
      "missing.js": expect.stringMatching(/Cannot find module .*missing\.js/),
    };
    const args = [loader, "main.ts", ...Object.keys(expected)];
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd });
    expect(stdout.trim().split("\n")).toEqual(Object.values(expected));
  },
);
