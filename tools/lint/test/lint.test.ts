import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { repositoryRoot } from "../../shared/root.js";
import { bans, exceptions } from "../bans.js";
import { inspectDeterminism } from "../determinism.js";
import { inspectDependencies, inspectLinks, listCatalogNames } from "../documents.js";
import { formatFinding } from "../finding.js";
import { inspectSource } from "../inspect.js";
import { inspectPackages } from "../packages.js";
import { inspectProse } from "../shape.js";

const library = "packages/raft/src/seed.ts";

/** Returns the ids of the bans that a library file with this text violates. */
function findBrokenBans(text: string, path = library): string[] {
  return inspectDeterminism(new Map([[path, text]])).map(({ rule }) => rule.replace("ban/", ""));
}

/** Violations of each ban. */
const violations: Record<string, readonly string[]> = {
  date: [
    "export const t = Date.now();",
    "export const t = new Date();",
    "const D = { Date }; export { D };",
    "export class E extends Date {}",
  ],
  performance: [
    "export const t = performance.now();",
    `import { performance } from "node:perf_hooks"; export const t = performance.now();`,
  ],
  "math-random": [
    "export const x = Math.random();",
    `export const x = Math["random"]();`,
    "const { random } = Math; export { random };",
  ],
  timers: [
    "setTimeout(() => {}, 1);",
    "setInterval(() => {}, 1);",
    `import { setTimeout as sleep } from "node:timers/promises"; await sleep(1);`,
    `import { setTimeout } from "timers"; setTimeout(() => {}, 1);`,
  ],
  intl: ["export const now = new Intl.DateTimeFormat().format();"],
  "event-loop": [
    "setImmediate(() => {});",
    "queueMicrotask(() => {});",
    "export const c = new MessageChannel();",
    "export const b = new BroadcastChannel('b');",
  ],
  "abort-timeout": [
    "export const s = AbortSignal.timeout(5);",
    "const { timeout } = AbortSignal; export { timeout };",
  ],
  process: [
    "process.nextTick(() => {});",
    "export const home = process.env.HOME;",
    "export const t = process.hrtime.bigint();",
    `export const fs = process.getBuiltinModule("fs");`,
    "const { nextTick } = process; export { nextTick };",
    `import process from "node:process"; export const pid = process.pid;`,
  ],
  "global-object": ["globalThis.setTimeout(() => {}, 1);", `global["Date"].now();`],
  "crypto-random": [
    `import { randomBytes } from "node:crypto"; export const b = randomBytes(4);`,
    `import { randomUUID as id } from "crypto"; export const i = id();`,
    `import * as c from "node:crypto"; export const b = c.randomBytes(4);`,
    `import c from "node:crypto"; export const b = c.randomInt(4);`,
    `export { randomInt } from "node:crypto";`,
    `export const c = await import("node:crypto");`,
  ],
  "crypto-asynchronous": [`import { scrypt } from "node:crypto"; scrypt("a", "b", 1, () => {});`],
  webcrypto: [
    "export const b = crypto.getRandomValues(new Uint8Array(4));",
    "export const u = crypto.randomUUID();",
    `export const d = crypto.subtle.digest("SHA-256", new Uint8Array(4));`,
    `import { webcrypto } from "node:crypto"; export const s = webcrypto.subtle;`,
  ],
  zlib: [
    `import { deflate } from "node:zlib"; deflate("a", () => {});`,
    `import { createGzip } from "zlib"; export const g = createGzip();`,
    `import zlib from "node:zlib"; export const g = zlib.gzipSync("a");`,
    `export const s = new CompressionStream("gzip");`,
  ],
  files: [
    `import { readFileSync } from "node:fs"; readFileSync("a");`,
    `import { readFile } from "fs/promises"; await readFile("a");`,
    `import "node:fs";`,
    `export const load = () => import("node:fs");`,
    `export * from "node:fs";`,
  ],
  network: [
    ...["dgram", "net", "tls", "http", "https", "http2", "dns"].map(
      (name) => `import * as m from "node:${name}"; export { m };`,
    ),
    `export const r = fetch("http://localhost");`,
  ],
  console: [
    `console.log("x");`,
    `import { Console } from "node:console"; export const c = Console;`,
    `const log = console; export { log };`,
  ],
  machine: [
    `import { hostname } from "node:os"; hostname();`,
    `import { createRequire } from "node:module"; createRequire("");`,
  ],
  "garbage-collector": [
    "export const r = new WeakRef({});",
    "export const r = new FinalizationRegistry(() => {});",
  ],
  blocking: ["Atomics.wait(new Int32Array(1), 0, 0);"],
  require: [`export const fs = require("fs");`],
};

describe("the determinism bans", () => {
  it("has a sample violation for every ban", () => {
    expect(Object.keys(violations).sort()).toEqual(bans.map(({ id }) => id).sort());
  });

  describe.each(Object.entries(violations))("%s", (ban, texts) => {
    it.each(texts)("rejects %s", (text) => {
      expect(findBrokenBans(text)).toContain(ban);
    });
  });

  it("rejects every listed global, module and name", () => {
    for (const ban of bans) {
      for (const name of ban.globals ?? [])
        expect(findBrokenBans(`export const x = ${name};`), name).toEqual([ban.id]);
      for (const name of ban.modules ?? [])
        expect(findBrokenBans(`import * as m from "node:${name}"; export { m };`), name).toEqual([
          ban.id,
        ]);
      for (const [module, rule] of Object.entries(ban.names ?? {})) {
        const names = "denied" in rule ? rule.denied : ["deflate"];
        for (const name of names)
          expect(
            findBrokenBans(`import { ${name} } from "node:${module}"; ${name};`),
            name,
          ).toEqual([ban.id]);
      }
    }
  });

  it("reports the location and the replacement", () => {
    const [finding] = inspectDeterminism(
      new Map([[library, `// One line above.\nexport const t = Date.now();\n`]]),
    );
    expect(finding && formatFinding(finding)).toBe(
      "packages/raft/src/seed.ts:2 ban/date: Date is not allowed in library code; use Clock.wallTime() from @octopii/interfaces",
    );
  });

  it.each([
    [
      "comments and strings",
      `// Date.now() and setTimeout(f)\n/** Math.random() */\nexport const s = "Date.now()" + \`process.nextTick\`;`,
    ],
    ["a regular expression", "export const r = /Date|setTimeout|console/;"],
    [
      "types",
      "export interface A { at: Date; p: Performance }\nexport type T = typeof setTimeout;\nexport function f(d: Date): void { d.getTime(); }",
    ],
    [
      "type imports",
      `import type { Socket } from "node:net";\nimport { type Stats } from "node:fs";\nexport type S = Socket | Stats;`,
    ],
    [
      "members of other objects",
      "declare const o: { setTimeout(): void; Date: number }; o.setTimeout(); export const d = o.Date;",
    ],
    [
      "property names",
      "export const o = { Date: 1, console: 2, setTimeout() {} };\nexport class A { performance = 1; fetch(): void {} }",
    ],
    [
      "local names",
      "export function f(performance: { now(): number }): number { return performance.now(); }",
    ],
    ["names that other files export", `import { setTimeout } from "./timers.js"; setTimeout();`],
    [
      "harmless members",
      "export const m = Math.max(1, 2); export const p = process.platform; export const a = AbortSignal.any([]);",
    ],
    [
      "hashing",
      `import { createHash, timingSafeEqual } from "node:crypto"; createHash("sha256"); timingSafeEqual;`,
    ],
    [
      "synchronous compression",
      `import { deflateRawSync, constants } from "node:zlib"; deflateRawSync("a", constants);`,
    ],
    ["instanceof", "export const is = (x: unknown): boolean => x instanceof AbortSignal;"],
  ])("allows %s", (_name, text) => {
    expect(findBrokenBans(text)).toEqual([]);
  });

  it("rejects a global that is shadowed only in another scope", () => {
    expect(
      findBrokenBans(
        "export function f(console: number): number { return console; }\nconsole.log(1);",
      ),
    ).toEqual(["console"]);
  });

  it.each([
    "packages/walrus/src/adapters/node-file.ts",
    "packages/system/src/clock.ts",
    "packages/cli/src/main.ts",
    "packages/raft/test/a.test.ts",
  ])("does not apply to %s", (path) => expect(findBrokenBans("Date.now();", path)).toEqual([]));

  it("applies to a file named adapters.ts", () => {
    expect(findBrokenBans("Date.now();", "packages/raft/src/adapters.ts")).toEqual(["date"]);
  });

  it("exempts a package only from the listed bans", () => {
    const [first] = exceptions;
    expect(first?.reason.length).toBeGreaterThan(20);
    const path = "packages/certificates/src/seed.ts";
    expect(
      findBrokenBans(
        `crypto.subtle.digest("SHA-256", new Uint8Array(1)); setTimeout(() => {}, 1);`,
        path,
      ),
    ).toEqual(["timers"]);
  });
});

describe("the source file rules", () => {
  const rules = (text: string, path = library) => inspectSource(path, text).map(({ rule }) => rule);
  const body = (lines: number) =>
    `export function long(): void {\n${"  void 0;\n".repeat(lines - 2)}}\n`;

  it("limits a file to 500 lines", () => {
    expect(rules("export {};\n".repeat(500))).toEqual([]);
    expect(rules("export {};\n".repeat(501))).toEqual(["file-length"]);
  });

  it("limits functions, arrow functions and methods to 70 lines", () => {
    expect(rules(body(70))).toEqual([]);
    expect(rules(body(71))).toEqual(["function-length"]);
    expect(rules(body(71).replace("function long(): void", "const long = (): void =>"))).toEqual([
      "function-length",
    ]);
    expect(rules(`export class A {\n${body(71).replace("export function ", "")}}\n`)).toEqual([
      "function-length",
    ]);
    expect(rules(body(71), "packages/raft/test/a.test.ts")).toEqual([]);
  });

  // Assembled from parts, so that a search for the markers does not find this file.
  const marks = [`TO${"DO"}`, `FIX${"ME"}`, `X${"XX"}`];
  it.each(marks)("rejects %s in comments and documents", (mark) => {
    expect(rules(`// ${mark}: later\nexport {};`)).toEqual(["unfinished"]);
    expect(rules(`export {};\n/* a\n * ${mark} */`)).toEqual(["unfinished"]);
    expect(rules(`export const f = (a: number /* ${mark} */): number => a;`)).toEqual([
      "unfinished",
    ]);
    expect(rules(`export const s = "${mark}";`)).toEqual([]);
    expect(inspectProse("README.md", `a\n${mark} b\n`).map(({ where }) => where)).toEqual([
      "README.md:2",
    ]);
  });

  it("rejects a suppressed type error", () => {
    expect(rules(`// @ts-${"ignore"}\nexport {};`)).toEqual(["suppressed-error"]);
  });

  it.each([
    `it.skip("a", () => {});`,
    `describe.only("a", () => {});`,
    `it.concurrent.skip("a", () => {});`,
    `test.only.each([1])("a", () => {});`,
    `it.todo("a");`,
    `xit("a", () => {});`,
    `it("a", { skip: true }, () => {});`,
  ])("rejects the disabled test %s", (text) => {
    expect(rules(text, "packages/raft/test/a.test.ts")).toEqual(["disabled-test"]);
  });

  it("allows unrelated methods named skip or only", () => {
    expect(
      rules(`it("a", () => { cursor.skip(1); }); reader.only();`, "packages/raft/test/a.test.ts"),
    ).toEqual([]);
  });
});

describe("packages and documents", () => {
  let root = "";
  let known = new Set<string>();

  /** Returns the findings that the unmodified fixture does not have. */
  const findNewFindings = () =>
    inspectPackages(root).filter((finding) => !known.has(formatFinding(finding)));

  /** Copies this repository's manifests and configuration files, without the sources. */
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), "octopii-lint-"));
    const shared = [
      "LICENSE",
      "tsconfig.json",
      "tsconfig.workspace.json",
      "pnpm-workspace.yaml",
      ".changeset/config.json",
    ];
    for (const file of shared) copy(file);
    for (const folder of readdirSync(join(repositoryRoot, "packages"))) {
      if (!existsSync(join(repositoryRoot, "packages", folder, "package.json"))) continue;
      for (const file of ["package.json", "tsconfig.json", "tsup.config.ts"])
        copy(`packages/${folder}/${file}`);
      write(`packages/${folder}/LICENSE`, readFileSync(join(root, "LICENSE"), "utf8"));
      write(`packages/${folder}/README.md`, `# @octopii/${folder}\n`);
      write(`packages/${folder}/src/index.ts`, "export {};\n");
    }
    known = new Set(inspectPackages(root).map(formatFinding));
  });

  afterEach(() => rmSync(root, { recursive: true, force: true }));

  function copy(path: string): void {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    cpSync(join(repositoryRoot, path), join(root, path));
  }

  function write(path: string, text: string): void {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }

  /** Modifies a JSON file and returns the new findings. */
  function findAfterChange(
    path: string,
    change: (value: Record<string, unknown>) => void,
  ): string[] {
    const value = JSON.parse(readFileSync(join(root, path), "utf8")) as Record<string, unknown>;
    change(value);
    write(path, JSON.stringify(value));
    return findNewFindings().map((finding) => `${finding.where} ${finding.rule}`);
  }

  it.each([
    ["type", "commonjs"],
    ["license", "MIT"],
    ["sideEffects", true],
    ["engines", { node: ">=22" }],
    ["repository", { directory: "packages/walrus" }],
    [
      "exports",
      {
        ".": { default: "./dist/index.js", types: "./dist/index.d.ts" },
        "./package.json": "./package.json",
      },
    ],
    ["exports", { ".": { types: "./dist/index.d.ts", default: "./dist/index.js" } }],
    ["files", ["dist"]],
    ["publishConfig", {}],
    ["main", "./dist/index.js"],
    ["name", "raft"],
    ["description", undefined],
    ["dependencies", { "@octopii/system": "workspace:^" }],
    ["dependencies", { "@octopii/common": "workspace:^" }],
  ])("rejects a manifest with %s %j", (field, value) => {
    const found = findAfterChange("packages/raft/package.json", (manifest) => {
      manifest[field] = value;
    });
    expect(found).toContain("packages/raft/package.json manifest");
  });

  it("requires a copy of the root LICENSE and a README titled with the package name", () => {
    write("packages/raft/LICENSE", "mine");
    write("packages/walrus/README.md", "# Walrus\n");
    rmSync(join(root, "packages/rpc/README.md"));
    expect(findNewFindings().map(({ where }) => where)).toEqual([
      "packages/raft",
      "packages/rpc",
      "packages/walrus",
    ]);
  });

  it("requires project references for imports and in the root tsconfig", () => {
    write(
      "packages/raft/src/index.ts",
      `import type { Walrus } from "@octopii/walrus";\nexport type W = Walrus;\n`,
    );
    expect(findNewFindings().map(({ where }) => where)).toEqual(["packages/raft/tsconfig.json"]);
    const found = findAfterChange("tsconfig.json", (config) => {
      config.references = [];
    });
    expect(found.filter((entry) => entry === "tsconfig.json reference").length).toBeGreaterThan(5);
  });

  it("requires every published package in the fixed release group", () => {
    const found = findAfterChange(".changeset/config.json", (config) => {
      config.fixed = [["@octopii/raft"]];
    });
    expect(found).toContain(".changeset/config.json release");
  });

  it("rejects runtime code in interfaces", () => {
    write(
      "packages/interfaces/src/index.ts",
      "export interface A { a: 1 }\nexport const code = 1;\n",
    );
    expect(findNewFindings().map(formatFinding)[0]).toMatch(
      /^packages\/interfaces\/src\/index\.ts:2 types-only/,
    );
  });

  it("requires the catalog and docs/dependencies.md to match", () => {
    const yaml = readFileSync(join(root, "pnpm-workspace.yaml"), "utf8");
    expect(listCatalogNames(yaml)).toContain("@biomejs/biome");
    expect(listCatalogNames(yaml)).toContain("typescript");
    const document = listCatalogNames(yaml).map((name) => `| \`${name}\` | The reason for it. |\n`);
    write("docs/dependencies.md", document.join(""));
    expect(inspectDependencies(root)).toEqual([]);
    write(
      "pnpm-workspace.yaml",
      yaml
        .replace("catalog:\n", "catalog:\n  left-pad: 1.0.0\n")
        .replace(/^ {2}typescript: .*\n/m, ""),
    );
    expect(inspectDependencies(root).map(({ message }) => message.split(" ")[0])).toEqual([
      "left-pad",
      "typescript",
    ]);
  });

  it.each([
    ["[a](./gone.md)", "does not exist"],
    ['see [a](../outside.md "title")', "points outside the repository"],
    ["[a]: ./gone.md", "does not exist"],
    ["![a](gone.png)", "does not exist"],
    ["[a](#nowhere)", "refers to a missing heading"],
    ["[a](docs/other.md#nowhere)", "refers to a missing heading"],
    ["[a](/etc/hosts)", "is an absolute path"],
  ])("rejects the link %s", (text, problem) => {
    write("docs/other.md", "# Other\n");
    expect(inspectLinks(root, "README.md", text).map(({ message }) => message)).toEqual([
      expect.stringContaining(problem),
    ]);
  });

  it("accepts valid links and ignores links in code", () => {
    write("docs/other.md", "# Other\n\n## A `b()` of c, d\n\n## Twice\n\n## Twice\n");
    const text = [
      "# Here and now",
      "[a](docs/other.md) [b](docs/other.md#a-b-of-c-d) [c](#here-and-now) [d](docs) [e](https://example.org/x) [f](docs/other.md#twice-1)",
      "`[code](gone.md)`",
      "```md",
      "[fenced](gone.md)",
      "```",
    ].join("\n");
    expect(inspectLinks(root, "README.md", text).map(formatFinding)).toEqual([]);
  });
});
