import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { repositoryRoot } from "../../shared/root.js";
import { run, toolPath } from "../../shared/run.js";
import { readJson } from "../../shared/workspace.js";

/** Source files, each with the rule that must report it, or null if it is valid. */
const fixtures: Record<string, { text: string; rule: string | null }> = {
  "floating.ts": {
    text: "async function f(): Promise<void> {}\nf();\n",
    rule: "no-floating-promises",
  },
  "floating-chain.ts": {
    text: "Promise.resolve(1).then((x) => x + 1);\n",
    rule: "no-floating-promises",
  },
  "misused-condition.ts": {
    text: "async function f(): Promise<boolean> { return false; }\nif (f()) console.log();\n",
    rule: "no-misused-promises",
  },
  "misused-callback.ts": {
    text: "[1].forEach(async () => { await Promise.resolve(); });\n",
    rule: "no-misused-promises",
  },
  "await.ts": { text: "const n = 1;\nawait n;\n", rule: "await-thenable" },
  "switch.ts": {
    text: 'declare const k: "a" | "b";\nswitch (k) {\n  case "a":\n    console.log();\n}\n',
    rule: "switch-exhaustiveness-check",
  },
  "fine.ts": {
    text: "async function f(): Promise<void> {}\nawait f();\nvoid f();\nf().catch(() => undefined);\n",
    rule: null,
  },
};

let directory = "";
let found: { file: string; rule: string }[] = [];
let code: number | null = null;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), "octopii-promises-"));
  const strict = {
    strict: true,
    module: "NodeNext",
    moduleResolution: "NodeNext",
    target: "ES2022",
    lib: ["ES2022", "DOM"],
    noEmit: true,
  };
  writeFileSync(
    join(directory, "tsconfig.json"),
    JSON.stringify({ compilerOptions: { ...strict, types: [] }, include: ["*.ts"] }),
  );
  writeFileSync(join(directory, "package.json"), `{ "type": "module" }`);
  for (const [file, { text }] of Object.entries(fixtures))
    writeFileSync(join(directory, file), `${text}export {};\n`);
  const { scripts } = readJson<{ scripts: Record<string, string> }>(
    join(repositoryRoot, "package.json"),
  );
  const [tool = "", ...options] = scripts["check:promises"]?.split(" ") ?? [];
  const args = [
    ...options,
    "--config",
    join(repositoryRoot, ".oxlintrc.json"),
    "--format=json",
    ".",
  ];
  const result = await run(toolPath(tool), args, {
    output: "capture",
    timeoutMs: 60_000,
    cwd: directory,
  });
  const { diagnostics } = JSON.parse(result.output) as {
    diagnostics: { filename: string; code: string }[];
  };
  found = diagnostics.map((one) => ({
    file: one.filename.replace(/^\.\//, ""),
    rule: /\(([^)]+)\)/.exec(one.code)?.[1] ?? one.code,
  }));
  code = result.code;
}, 90_000);

afterAll(() => rmSync(directory, { recursive: true, force: true }));

describe("the rules on promises and switches", () => {
  it("fail the check step", () => {
    expect(code).toBe(1);
  });

  it.each(Object.entries(fixtures))("%s", (file, { rule }) => {
    expect(found.filter((one) => one.file === file).map((one) => one.rule)).toEqual(
      rule === null ? [] : [rule],
    );
  });
});
