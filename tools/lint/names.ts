/** Naming conventions: limits start with `max` or `min`, and constants are camelCase. */
import ts from "typescript";
import type { Finding } from "./finding.js";
import { lineAt, walk } from "./syntax.js";

const limitSuffix = /[a-z0-9](Max|Min)$/;
const screamingCase = /^#?[A-Z][A-Z0-9_]+$/;

/** Reports declarations that break a convention. Names from other libraries may still be used. */
export function inspectNames(path: string, file: ts.SourceFile): Finding[] {
  const findings: Finding[] = [];
  walk(file, (node) => {
    if (!ts.isMemberName(node) || !isDeclaredName(node)) return;
    const report = (rule: string, message: string) =>
      findings.push({ where: `${path}:${lineAt(file, node.getStart(file))}`, rule, message });
    if (limitSuffix.test(node.text))
      report("limit-name", `${node.text}: start the name with max or min, as in maxEntryBytes`);
    const isVariable =
      ts.isVariableDeclaration(node.parent) || ts.isPropertyDeclaration(node.parent);
    if (isVariable && screamingCase.test(node.text))
      report("constant-name", `${node.text}: write constants in camelCase`);
  });
  return findings;
}

function isDeclaredName(name: ts.MemberName): boolean {
  const { parent } = name;
  if (ts.isPropertyAccessExpression(parent) || ts.isShorthandPropertyAssignment(parent))
    return false;
  // `import { a }` and `const { a } = b` repeat a name that is declared elsewhere.
  if ((ts.isImportSpecifier(parent) || ts.isBindingElement(parent)) && !parent.propertyName)
    return ts.isArrayBindingPattern(parent.parent);
  return "name" in parent && parent.name === name;
}
