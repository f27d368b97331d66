import { fileURLToPath } from "node:url";
import ts from "typescript";
import { expect, it } from "vitest";

// `pnpm check:types` checks the same file with TypeScript 7, whose limits differ.
it("infers the inputs of Zod, Valibot and ArkType with TypeScript 6", { timeout: 120_000 }, () => {
  const test = "../../../packages/extensions/store/test/schema-libraries.test.ts";
  const path = fileURLToPath(new URL(test, import.meta.url));
  const program = ts.createProgram([path], {
    strict: true,
    module: ts.ModuleKind.NodeNext,
    types: ["node"],
  });
  const source = program.getSourceFile(path);
  expect(source).toBeDefined();
  const errors = program.getSemanticDiagnostics(source);
  expect(
    errors.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, "\n")),
  ).toEqual([]);
});
