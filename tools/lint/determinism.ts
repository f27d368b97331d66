/**
 * Finds violations of {@link bans}. Uses the syntax tree and its scopes, so comments, strings and
 * local names never match.
 */
import ts from "typescript";
import { type Ban, bans, exceptions, exemptPackages, type MemberRule } from "./bans.js";
import type { Finding } from "./finding.js";
import { bindSources } from "./syntax.js";

interface Use {
  readonly node: ts.Node;
  readonly ban: Ban;
  readonly what: string;
}

const globalBans = new Map(
  bans.flatMap((ban) => (ban.globals ?? []).map((name): [string, Ban] => [name, ban])),
);
const moduleBans = new Map(
  bans.flatMap((ban) => (ban.modules ?? []).map((name): [string, Ban] => [name, ban])),
);
const memberBans = groupByObject((ban) => ban.members);
const nameBans = groupByObject((ban) => ban.names);

function groupByObject(
  pick: (ban: Ban) => Readonly<Record<string, MemberRule>> | undefined,
): Map<string, [Ban, MemberRule][]> {
  const rules = new Map<string, [Ban, MemberRule][]>();
  for (const ban of bans) {
    for (const [object, rule] of Object.entries(pick(ban) ?? {}))
      rules.set(object, [...(rules.get(object) ?? []), [ban, rule]]);
  }
  return rules;
}

function findBan(rules: readonly [Ban, MemberRule][], name: string): Ban | undefined {
  return rules.find(([, rule]) =>
    "denied" in rule ? rule.denied.includes(name) : !rule.allowed.test(name),
  )?.[0];
}

/** Whether the bans apply to a file: package sources, except adapters and exempt packages. */
function isLibraryCode(path: string): boolean {
  const [topFolder, folder = "", part, ...rest] = path.split("/");
  return (
    topFolder === "packages" &&
    part === "src" &&
    exemptPackages[folder] === undefined &&
    !rest.slice(0, -1).includes("adapters")
  );
}

/** Checks source texts, keyed by path, against the bans. */
export function inspectDeterminism(sources: ReadonlyMap<string, string>): Finding[] {
  const covered = new Map([...sources].filter(([path]) => isLibraryCode(path)));
  const { files, checker } = bindSources(covered);
  return [...files].flatMap(([path, file]) => {
    const folder = path.split("/")[1] ?? "";
    const exempt = new Set(
      exceptions.filter((entry) => entry.packageFolder === folder).map((entry) => entry.ban),
    );
    return findUses(file, checker)
      .filter(({ ban }) => !exempt.has(ban.id))
      .map(({ node, ban, what }) => {
        const line = file.getLineAndCharacterOfPosition(node.getStart(file)).line + 1;
        return {
          where: `${path}:${line}`,
          rule: `ban/${ban.id}`,
          message: `${what} is not allowed in library code; use ${ban.instead}`,
        };
      });
  });
}

function findUses(file: ts.SourceFile, checker: ts.TypeChecker): Use[] {
  const uses: Use[] = [];
  const visit = (node: ts.Node) => {
    if (isErased(node)) return;
    uses.push(
      ...findImportUses(node),
      ...(ts.isIdentifier(node) ? findGlobalUses(node, checker) : []),
    );
    ts.forEachChild(node, visit);
  };
  visit(file);
  return uses;
}

/** Whether a node is erased at compile time. A class's `extends` clause is not. */
function isErased(node: ts.Node): boolean {
  if (ts.isInterfaceDeclaration(node) || ts.isTypeAliasDeclaration(node)) return true;
  if (ts.isHeritageClause(node)) return node.token === ts.SyntaxKind.ImplementsKeyword;
  if (ts.isExpressionWithTypeArguments(node)) return false;
  if (ts.isImportClause(node)) return node.phaseModifier === ts.SyntaxKind.TypeKeyword;
  if (ts.isImportSpecifier(node) || ts.isExportSpecifier(node)) return node.isTypeOnly;
  if (ts.isExportDeclaration(node)) return node.isTypeOnly;
  return ts.isTypeNode(node);
}

function findGlobalUses(identifier: ts.Identifier, checker: ts.TypeChecker): Use[] {
  const name = identifier.text;
  const ban = globalBans.get(name);
  const rules = memberBans.get(name);
  if ((ban === undefined && rules === undefined) || !isGlobal(identifier, checker)) return [];
  if (ban !== undefined) return [{ node: identifier, ban, what: name }];
  const member = getAccessedMember(identifier);
  const memberBan =
    rules === undefined ? undefined : member === null ? rules[0]?.[0] : findBan(rules, member);
  return memberBan === undefined
    ? []
    : [
        {
          node: identifier,
          ban: memberBan,
          what: member === null ? `${name} as a value` : `${name}.${member}`,
        },
      ];
}

/** Whether an identifier reads a variable that nothing in its file declares. */
function isGlobal(identifier: ts.Identifier, checker: ts.TypeChecker): boolean {
  const { parent } = identifier;
  if (ts.isPropertyAccessExpression(parent) && parent.name === identifier) return false;
  if (ts.isBindingElement(parent) && parent.propertyName === identifier) return false;
  if (
    (ts.isImportSpecifier(parent) || ts.isExportSpecifier(parent)) &&
    parent.propertyName === identifier &&
    isFromModule(parent)
  )
    return false;
  if (ts.isExportSpecifier(parent) && isFromModule(parent)) return false;
  if (
    ts.isLabeledStatement(parent) ||
    ts.isBreakOrContinueStatement(parent) ||
    ts.isMetaProperty(parent)
  )
    return false;
  const symbol = ts.isShorthandPropertyAssignment(parent)
    ? checker.getShorthandAssignmentValueSymbol(parent)
    : ts.isExportSpecifier(parent)
      ? checker.getExportSpecifierLocalTargetSymbol(parent)
      : checker.getSymbolAtLocation(identifier);
  return (symbol?.declarations ?? []).length === 0;
}

function isFromModule(specifier: ts.ImportSpecifier | ts.ExportSpecifier): boolean {
  return ts.isImportSpecifier(specifier) || specifier.parent.parent.moduleSpecifier !== undefined;
}

/** Returns the member that is accessed, or null if the object is used as a value. */
function getAccessedMember(identifier: ts.Identifier): string | null {
  const { parent } = identifier;
  if (ts.isPropertyAccessExpression(parent)) return parent.name.text;
  if (ts.isElementAccessExpression(parent) && ts.isStringLiteralLike(parent.argumentExpression))
    return parent.argumentExpression.text;
  // `x instanceof AbortSignal` reads only the prototype.
  if (
    ts.isBinaryExpression(parent) &&
    parent.operatorToken.kind === ts.SyntaxKind.InstanceOfKeyword
  )
    return "prototype";
  return null;
}

function findImportUses(node: ts.Node): Use[] {
  if (
    ts.isImportDeclaration(node) &&
    node.importClause?.phaseModifier !== ts.SyntaxKind.TypeKeyword
  ) {
    return findModuleUses(node, node.moduleSpecifier, listImportedNames(node.importClause));
  }
  if (ts.isExportDeclaration(node) && node.moduleSpecifier !== undefined) {
    const names =
      node.exportClause !== undefined && ts.isNamedExports(node.exportClause)
        ? listValueNames(node.exportClause.elements)
        : null;
    return findModuleUses(node, node.moduleSpecifier, names);
  }
  if (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword)
    return findModuleUses(node, node.arguments[0], null);
  return [];
}

function findModuleUses(
  node: ts.Node,
  specifier: ts.Expression | undefined,
  names: readonly string[] | null,
): Use[] {
  if (specifier === undefined || !ts.isStringLiteralLike(specifier)) return [];
  const module = specifier.text.replace(/^node:/, "");
  const whole = moduleBans.get(module);
  if (whole !== undefined)
    return names?.length === 0 ? [] : [{ node, ban: whole, what: specifier.text }];
  const rules = nameBans.get(module) ?? [];
  if (names === null)
    return rules.map(([ban]) => ({
      node,
      ban,
      what: `${specifier.text} without named imports`,
    }));
  return names.flatMap((name) => {
    const ban = findBan(rules, name);
    return ban === undefined ? [] : [{ node, ban, what: `${name} from ${specifier.text}` }];
  });
}

/** Returns the names that an import binds at run time, or null if it imports the whole module. */
function listImportedNames(clause: ts.ImportClause | undefined): string[] | null {
  if (clause === undefined || clause.name !== undefined) return null;
  const bindings = clause.namedBindings;
  return bindings !== undefined && ts.isNamedImports(bindings)
    ? listValueNames(bindings.elements)
    : null;
}

function listValueNames(
  elements: ts.NodeArray<ts.ImportSpecifier> | ts.NodeArray<ts.ExportSpecifier>,
): string[] {
  return [...elements]
    .filter((element) => !element.isTypeOnly)
    .map((element) => (element.propertyName ?? element.name).text);
}
