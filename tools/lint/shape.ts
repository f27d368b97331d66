/** Rules for file and function length, unfinished work, and disabled tests. */
import ts from "typescript";
import type { Finding } from "./finding.js";
import { lineAt, listComments, walk } from "./syntax.js";

const maxFileLines = 500;
const maxFunctionLines = 70;

/**
 * Markers of unfinished work. They are assembled from parts, so that a search does not find them
 * here.
 */
const unfinished = new RegExp(
  `\\b(${["TO", "FIX", "X"].map((start, at) => start + ["DO", "ME", "XX"][at]).join("|")})\\b`,
);
const suppression = new RegExp(`@ts-(${["ignore", "nocheck", "expect-error"].join("|")})\\b`);

/** Checks the length of a file and its functions. Test functions are exempt, as they list cases. */
export function inspectSize(path: string, file: ts.SourceFile): Finding[] {
  const findings: Finding[] = [];
  const lines = file.text.split("\n").length - (file.text.endsWith("\n") ? 1 : 0);
  if (lines > maxFileLines)
    findings.push({
      where: path,
      rule: "file-length",
      message: `${lines} lines; the limit is ${maxFileLines}, so split the file`,
    });
  if (isTest(path)) return findings;
  walk(file, (node) => {
    if (!ts.isFunctionLike(node) || !("body" in node) || node.body === undefined) return;
    const start = lineAt(file, node.getStart(file));
    const length = lineAt(file, node.end) - start + 1;
    if (length <= maxFunctionLines) return;
    const name = node.name?.getText(file) ?? "a function";
    findings.push({
      where: `${path}:${start}`,
      rule: "function-length",
      message: `${name} has ${length} lines; keep it within ${maxFunctionLines}`,
    });
  });
  return findings;
}

/** Reports comments that mark unfinished work or suppress a type error. */
export function inspectComments(path: string, file: ts.SourceFile): Finding[] {
  // Listing comments is slow, so skip files that contain none of the words.
  if (!unfinished.test(file.text) && !suppression.test(file.text)) return [];
  return listComments(file).flatMap(({ text, line }) =>
    text.split("\n").flatMap((part, offset) => {
      const where = `${path}:${line + offset}`;
      const word = unfinished.exec(part)?.[0];
      const suppressed = suppression.exec(part)?.[0];
      return [
        ...(word === undefined
          ? []
          : [
              {
                where,
                rule: "unfinished",
                message: `${word} in a comment; finish the work or open an issue`,
              },
            ]),
        ...(suppressed === undefined
          ? []
          : [
              {
                where,
                rule: "suppressed-error",
                message: `${suppressed} hides an error; fix the type`,
              },
            ]),
      ];
    }),
  );
}

/** Reports markers of unfinished work in a Markdown file. */
export function inspectProse(path: string, text: string): Finding[] {
  return text.split("\n").flatMap((line, index) => {
    const word = unfinished.exec(line)?.[0];
    if (word === undefined) return [];
    return [
      {
        where: `${path}:${index + 1}`,
        rule: "unfinished",
        message: `${word} in a document; finish the work or describe what is missing`,
      },
    ];
  });
}

const suites = new Set(["it", "test", "describe", "suite"]);
const disablingModifiers = new Set(["skip", "only", "todo"]);
const disablingAliases = new Set(["xit", "xtest", "xdescribe", "fit", "fdescribe"]);

/** Reports tests that are skipped, or that cause others to be skipped. */
export function inspectTests(path: string, file: ts.SourceFile): Finding[] {
  if (!isTest(path)) return [];
  const findings: Finding[] = [];
  const report = (node: ts.Node, what: string) =>
    findings.push({
      where: `${path}:${lineAt(file, node.getStart(file))}`,
      rule: "disabled-test",
      message: `${what} disables tests; fix or delete the test`,
    });
  walk(file, (node) => {
    if (
      ts.isPropertyAccessExpression(node) &&
      disablingModifiers.has(node.name.text) &&
      suites.has(getRootName(node.expression))
    ) {
      report(node.name, `${getRootName(node.expression)}.${node.name.text}`);
    }
    if (!ts.isCallExpression(node)) return;
    if (ts.isIdentifier(node.expression) && disablingAliases.has(node.expression.text))
      report(node, node.expression.text);
    if (suites.has(getRootName(node.expression)))
      for (const option of findDisablingOptions(node))
        report(option, `{ ${option.getText(file)} }`);
  });
  return findings;
}

/** Returns `it` for `it.concurrent.each([…])`. */
function getRootName(expression: ts.Expression): string {
  if (ts.isIdentifier(expression)) return expression.text;
  if (ts.isPropertyAccessExpression(expression) || ts.isCallExpression(expression))
    return getRootName(expression.expression);
  return "";
}

function findDisablingOptions(call: ts.CallExpression): ts.Node[] {
  return call.arguments
    .filter(ts.isObjectLiteralExpression)
    .flatMap((literal) => [...literal.properties])
    .filter(
      (property) =>
        property.name !== undefined &&
        ts.isIdentifier(property.name) &&
        disablingModifiers.has(property.name.text),
    );
}

function isTest(path: string): boolean {
  return /(^|\/)test\//.test(path);
}
