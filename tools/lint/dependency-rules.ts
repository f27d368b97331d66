/** `pnpm -C tools check:imports`: enforces the rules in .dependency-cruiser.cjs. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { cruise, type ICruiseResult } from "dependency-cruiser";
import { isTypeScript, listFiles } from "../shared/files.ts";
import { repositoryRoot } from "../shared/root.ts";

const topFolders = ["packages", "examples", "bench", "tools"];

const { forbidden, neverLoaded, options } = createRequire(import.meta.url)(
  join(repositoryRoot, ".dependency-cruiser.cjs"),
);
const { output } = await cruise(
  topFolders,
  { ...options, baseDir: repositoryRoot, validate: true, ruleSet: { forbidden } },
  options.enhancedResolveOptions,
);
const {
  modules,
  summary: { violations },
} = output as ICruiseResult;
for (const { rule, from, to, cycle = [] } of violations) {
  const path = [from, ...(cycle.length > 0 ? cycle.map(({ name }) => name) : [to])];
  const { comment } = forbidden.find(({ name }: { name: string }) => name === rule.name);
  console.error(`${rule.name}: ${path.join(" → ")}\n    ${comment}`);
}

const dependenciesOf = new Map(modules.map(({ source, dependencies }) => [source, dependencies]));
for (const { name, comment, entry, path } of neverLoaded) {
  // The chain of imports that leads to each loaded file. The map grows during the loop.
  const chains = new Map<string, string>([[entry, entry]]);
  if (!dependenciesOf.has(entry)) throw new Error(`${name}: ${entry} does not exist.`);
  for (const [file, chain] of chains) {
    if (new RegExp(path).test(file)) {
      console.error(`${name}: ${chain}\n    ${comment}`);
      process.exitCode = 1;
      continue;
    }
    for (const { resolved, dependencyTypes } of dependenciesOf.get(file) ?? []) {
      const isType = dependencyTypes.some((type) => type === "type-only" || type === "type-import");
      if (!isType && !chains.has(resolved)) chains.set(resolved, `${chain} → ${resolved}`);
    }
  }
}

const sources = topFolders.flatMap((folder) => listFiles(repositoryRoot, folder, isTypeScript));
const read = new Set(modules.map((module) => module.source));
const unread = sources.filter((path) => !read.has(path));
for (const path of unread)
  console.error(
    `${path} was not checked: dependency-cruiser found no supported TypeScript compiler`,
  );

const imports = modules.reduce((sum, module) => sum + module.dependencies.length, 0);
console.error(
  `${sources.length} files, ${imports} imports, ${violations.length} forbidden, ${unread.length} unread`,
);
if (violations.length + unread.length > 0 || imports === 0) process.exitCode = 1;
