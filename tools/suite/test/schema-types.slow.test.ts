import { fileURLToPath } from "node:url";
import ts from "typescript";
import { expect, it } from "vitest";

// `pnpm -C tools check:types` checks the same files with TypeScript 7, whose limits differ.
it("infers the inputs of Zod, Valibot and ArkType with TypeScript 6", { timeout: 120_000 }, () => {
  const paths = ["core/test/machines", "extensions/store/test"].map((folder) =>
    fileURLToPath(new URL(`../../../packages/${folder}/schema-libraries.test.ts`, import.meta.url)),
  );
  const program = ts.createProgram(paths, {
    strict: true,
    allowImportingTsExtensions: true,
    noEmit: true,
    module: ts.ModuleKind.NodeNext,
    types: ["node"],
  });
  const sources = paths.map((path) => program.getSourceFile(path));
  expect(sources).not.toContain(undefined);
  const errors = sources.flatMap((source) => program.getSemanticDiagnostics(source));
  expect(
    errors.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, "\n")),
  ).toEqual([]);
});
