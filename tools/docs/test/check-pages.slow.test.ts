import { beforeAll, describe, expect, it } from "vitest";
import { checkPages } from "../check-pages.ts";

const block = (info: string, ...lines: string[]) => [`\`\`\`${info}`, ...lines, "```\n"].join("\n");
const prelude = (code: string) => `<!-- prelude\n${code}\n-->\n\n`;

/** Pages with one defect each, and the line and message that must be reported. */
const defects: [name: string, text: string, line: number, message: RegExp][] = [
  ["a wrong type", `# Title\n\n${block("ts", "", "const a: string = 1;")}`, 5, /^TS2322/],
  ["a wrong type after a prelude", prelude("const a = 1;") + block("ts", "a.b;"), 6, /^TS2339/],
  ["a wrong type in a prelude", prelude("missing;") + block("ts", "1;"), 2, /^TS2304/],
  ["a wrong type in a list", "- Item\n\n  ```ts\n  missing;\n  ```\n", 4, /^TS2304/],
  ["a failing run", block("ts run", 'throw new Error("boom");'), 1, /exit code 1.*boom/s],
  [
    "wrong output",
    block("ts run", "console.log(1);") + block("text output", "2"),
    1,
    /printed:\n1\n.*says:\n2/s,
  ],
  [
    "a failing Vitest test",
    block("ts run", 'import { expect, it } from "vitest";', 'it("a", () => expect(1).toBe(2));'),
    1,
    /expected 1 to be 2/,
  ],
  ["a misspelled flag", block("ts rnu", "1;"), 1, /^Unknown fence/],
  ["output without a run", block("ts", "1;") + block("text output", "1"), 4, /must follow/],
  ["invalid JSON", block("json", "{"), 1, /^Invalid json/],
  ["invalid JavaScript", block("js", "const ="), 1, /^Invalid js/],
  ["invalid YAML", block("yaml", "a: [1"), 1, /^Invalid yaml/],
  ["an invalid shell command", block("sh", "echo 'a"), 1, /^Invalid sh/],
];

const valid = [
  block("ts", "// src/value.ts", "export const value = 1;"),
  block("ts", "// src/value.ts", 'export const value = "replaced";'),
  prelude('import { value } from "./src/value.ts";'),
  block("ts run", 'console.error("ignored");', "console.log(value.length, value);"),
  block("text output", "8 replaced"),
].join("");

describe("checkPages", () => {
  let findProblems: (page: string) => object[];

  beforeAll(async () => {
    const pages = Object.fromEntries(defects.map(([name, text]) => [name, text]));
    const { problems } = await checkPages({ ...pages, valid }, 100_000);
    findProblems = (page) => problems.filter((problem) => problem.block.page === page);
  }, 180_000);

  it.each(defects)("reports %s", (name, _text, line, message) => {
    expect(findProblems(name)).toMatchObject([{ line, message: expect.stringMatching(message) }]);
  });

  it("accepts a block that imports the latest version of a named block", () => {
    expect(findProblems("valid")).toEqual([]);
  });
});
