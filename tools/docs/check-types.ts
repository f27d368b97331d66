import { join } from "node:path";
import ts from "typescript";
import { repositoryRoot } from "../shared/root.ts";
import { readJson } from "../shared/workspace.ts";
import type { Problem } from "./code-blocks.ts";
import type { Example } from "./example.ts";

/** Type-checks the examples in one program, against the built declarations of the packages. */
export function checkTypes(examples: readonly Example[]): Problem[] {
  const base = readJson<{ compilerOptions: object }>(join(repositoryRoot, "tsconfig.base.json"));
  const { options } = ts.convertCompilerOptionsFromJson(
    {
      ...base.compilerOptions,
      typeRoots: ["node_modules/@types"],
      allowImportingTsExtensions: true,
      allowJs: true,
      composite: false,
      isolatedDeclarations: false,
      noUnusedLocals: false,
      noUnusedParameters: false,
    },
    repositoryRoot,
  );
  const toPath = ({ directory, file }: Example) => join(directory, file);
  const program = ts.createProgram(examples.map(toPath), options);
  return examples.flatMap((example) => {
    const { block } = example;
    const file = program.getSourceFile(toPath(example));
    if (file === undefined) throw new Error(`TypeScript did not load ${toPath(example)}.`);
    const diagnostics = [
      ...program.getSyntacticDiagnostics(file),
      ...program.getSemanticDiagnostics(file),
    ];
    return diagnostics.map(({ start = 0, code, messageText }) => ({
      block,
      line: file.getLineAndCharacterOfPosition(start).line + 1,
      message: `TS${code}: ${ts.flattenDiagnosticMessageText(messageText, "\n")}`,
    }));
  });
}
