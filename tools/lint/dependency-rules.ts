/** `pnpm check:imports`: enforces the rules in .dependency-cruiser.cjs. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { cruise, type ICruiseResult, type IFlattenedRuleSet } from "dependency-cruiser";
import { isTypeScript, listFiles } from "../shared/files.js";
import { repositoryRoot } from "../shared/root.js";
import { listEntries, listPackages, toSourcePath } from "../shared/workspace.js";

/** An import that a rule forbids. */
interface Violation {
  readonly rule: string;
  readonly from: string;
  readonly to: string;
  /** The path of the cycle, for rules about cycles. */
  readonly cycle: readonly string[];
  readonly comment: string;
}

/** The result of checking all imports. */
interface DependencyReport {
  readonly violations: Violation[];
  /**
   * TypeScript files that dependency-cruiser skipped, and whose imports are therefore unchecked.
   */
  readonly unread: string[];
  readonly files: number;
  readonly imports: number;
}

const topFolders = ["packages", "examples", "bench", "tools"];

/**
 * Maps package names to their sources, so that the rules need no build. Longer names come first,
 * because the resolver uses the first matching prefix.
 */
function createSourceAliases(root: string): Record<string, string> {
  const aliases = listPackages(root).flatMap(({ directory, manifest }) =>
    listEntries(manifest)
      .filter(({ importable }) => importable)
      .map(({ specifier, file }): [string, string] => [
        specifier,
        join(directory, toSourcePath(file)),
      ]),
  );
  return Object.fromEntries(aliases.sort(([a], [b]) => b.length - a.length));
}

/** Checks every import below `root` against the dependency rules. */
async function inspectImports(root: string): Promise<DependencyReport> {
  const { forbidden, options } = createRequire(import.meta.url)(
    join(repositoryRoot, ".dependency-cruiser.cjs"),
  );
  const sources = topFolders.flatMap((folder) => listFiles(root, folder, isTypeScript));
  const ruleSet: IFlattenedRuleSet = { forbidden };
  const resolve = { ...options.enhancedResolveOptions, alias: createSourceAliases(root) };
  const reply = await cruise(
    topFolders,
    { ...options, baseDir: root, validate: true, ruleSet },
    resolve,
  );
  const { modules, summary } = reply.output as ICruiseResult;
  const comments = new Map<string, string>(
    forbidden.map((rule: { name: string; comment: string }) => [rule.name, rule.comment]),
  );
  const read = new Set(modules.map((module) => module.source));
  return {
    violations: summary.violations.map(({ rule, from, to, cycle }) => {
      const steps = cycle?.map(({ name }) => name) ?? [];
      return { rule: rule.name, from, to, cycle: steps, comment: comments.get(rule.name) ?? "" };
    }),
    unread: sources.filter((path) => !read.has(path)),
    files: sources.length,
    imports: modules.reduce((sum, module) => sum + module.dependencies.length, 0),
  };
}

async function main(): Promise<void> {
  const { violations, unread, files, imports } = await inspectImports(repositoryRoot);
  for (const { rule, from, to, cycle, comment } of violations) {
    console.error(
      `${rule}: ${[from, ...(cycle.length > 0 ? cycle : [to])].join(" → ")}\n    ${comment}`,
    );
  }
  for (const path of unread)
    console.error(
      `${path} was not checked: dependency-cruiser found no supported TypeScript compiler`,
    );
  console.error(
    `${files} files, ${imports} imports, ${violations.length} forbidden, ${unread.length} unread`,
  );
  if (violations.length + unread.length > 0 || imports === 0) process.exitCode = 1;
}

await main();
