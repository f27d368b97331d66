import { describe, expect, it } from "vitest";
import { inspectSource } from "../inspect.js";
import { inspectProseWidth } from "../line-width.js";
import { formatMarkdown } from "../markdown.js";

const findRules = (text: string) => inspectSource("a.ts", text).map(({ rule }) => rule);
/** Returns `start` followed by words, exactly `columns` wide. */
const fill = (start: string, columns: number) => `${start.padEnd(columns - 1, "word ")}x`;
const url = `https://example.org/${"a".repeat(100)}`;

describe("the width of comments", () => {
  it("accepts 100 columns and rejects 101", () => {
    expect(findRules(fill("// ", 100))).toEqual([]);
    expect(findRules(fill("// ", 101))).toEqual(["line-width"]);
  });

  it("reports the line within a block comment", () => {
    const text = `export {};\n/**\n * Short.\n${fill(" * ", 101)}\n */`;
    expect(inspectSource("a.ts", text).map(({ where }) => where)).toEqual(["a.ts:4"]);
  });

  it("includes the code before a trailing comment", () => {
    expect(findRules(`const a = "${"a".repeat(85)}"; // bytes`)).toEqual(["line-width"]);
  });

  it.each([
    ["a string", `const a = "${fill("// ", 120)}";`],
    ["a URL", `// ${url}`],
    ["a table", `/**\n${fill(" * | ", 120)} |\n */`],
    ["a code block", `/**\n * \`\`\`ts\n${fill(" * ", 120)}\n * \`\`\`\n */`],
    ["a linter directive", fill("// biome-ignore lint/a/b: ", 120)],
  ])("exempts %s", (_name, text) => expect(findRules(text)).toEqual([]));
});

describe("the width of Markdown", () => {
  const findLines = (text: string) => inspectProseWidth("a.md", text).map(({ where }) => where);

  it("accepts 100 columns and rejects 101", () => {
    expect(findLines(`${fill("§ ", 100)}\n${fill("- ", 101)}`)).toEqual(["a.md:2"]);
  });

  it("rejects a long link that shares its line with prose", () => {
    expect(findLines(`See [the guide](${url}).`)).toEqual(["a.md:1"]);
  });

  it.each([
    ["a table", `${fill("| ", 120)} |`],
    ["a code block", `\`\`\`sh\n${fill("", 120)}\n\`\`\``],
    ["a link", `- [the long guide](${url}).`],
    ["a link definition", `[guide]: ${url}`],
  ])("exempts %s", (_name, text) => expect(findLines(text)).toEqual([]));
});

describe("formatMarkdown", () => {
  it("wraps prose so that it passes the width rule", async () => {
    const formatted = await formatMarkdown(`${fill("", 250)} [the guide](${url}) and more\n`);
    expect(formatted.split("\n").length).toBeGreaterThan(3);
    expect(inspectProseWidth("a.md", formatted)).toEqual([]);
  });

  it("leaves tables unpadded and code blocks unchanged", async () => {
    const text = "| a | b |\n| --- | --- |\n| a long cell | c |\n\n```text\n| a    | b |\n```\n";
    expect(await formatMarkdown(text)).toBe(text);
  });
});

describe("names", () => {
  it.each([
    "const bytesMax = 1;",
    "function f(delayMin: number) {}",
    "interface A { entriesMax: number }",
    "class A { #queueMax = 1; }",
    "const a = { bytesMax: 1 };",
    "const [bytesMax] = a;",
  ])("rejects the limit in %s", (text) => expect(findRules(text)).toEqual(["limit-name"]));

  it.each(["const MAX_BYTES = 1;", "const SEED = 1;", "class A { static readonly LIMIT = 1; }"])(
    "rejects the constant in %s",
    (text) => expect(findRules(text)).toEqual(["constant-name"]),
  );

  it.each([
    "const maxEntryBytes = Math.max(Number.MAX_SAFE_INTEGER, library.sizeMax);",
    "const { O_RDWR, sizeMax } = library;",
    'const env = { NO_COLOR: "1" };',
    "class ClusterAdmin {}",
  ])("accepts %s", (text) => expect(findRules(text)).toEqual([]));
});
