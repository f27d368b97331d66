// The entry point of the process that loads an application's definition and checks it. A separate
// process keeps the application's output, open handles and crashes away from the command.
import { statSync } from "node:fs";
import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";
import { getMessageWithCause, objectOrEmpty } from "@octopii/common";
import type { Engine, StoreDefinition } from "@octopii/store";
import type { SchemaCheck } from "@octopii/store/admin";
import { systemMeasureMemory } from "@octopii/system";
import type { CheckRequest, CheckResponse } from "./run-check.ts";

/** A copy in memory takes several times the size of its backup. */
const memoryPerBackupByte = 8;

process.once("disconnect", () => process.exit());
process.once("message", (request: CheckRequest) => {
  const respond = (response: CheckResponse) => process.send?.(response);
  void check(request).then(
    (result) => respond({ result }),
    (error: unknown) => respond({ error: getMessageWithCause(error) }),
  );
});

async function check(request: CheckRequest): Promise<SchemaCheck> {
  const { module, backup, limits } = request;
  const definition = selectDefinition(await import(pathToFileURL(module).href), request);
  // Prefer the application's copy of the store, because that code will run the migration. A bundle
  // may have none beside it.
  const { checkSchema }: typeof import("@octopii/store/admin") = await import(
    resolveFrom(module, "@octopii/store/admin") ?? "@octopii/store/admin"
  );
  const engine = await openEngine(request);
  return checkSchema(definition, backup, { ...limits, engine });
}

function selectDefinition(exports: object, { module, exportName }: CheckRequest): StoreDefinition {
  // A CommonJS module has its exports in `default`.
  const defaultExport = objectOrEmpty(exports).default;
  const found = Object.entries({ ...objectOrEmpty(defaultExport), ...exports }).filter(
    ([, value]) => {
      const { onElected, migrations } = objectOrEmpty(value);
      return Array.isArray(onElected) && migrations !== undefined;
    },
  );
  const selected = found.filter(([name]) => name === (exportName ?? name));
  const definitions = new Set(selected.map(([, value]) => value as StoreDefinition));
  const [definition] = definitions;
  if (definition !== undefined && definitions.size === 1) return definition;
  throw new Error(
    found.length === 0
      ? `${module} exports no result of defineStore(). Name the module that defines the store. If a function defines it, also export a result of that function.`
      : `Pass --export with one of the stores of ${module}: ${found.map(([name]) => name).join(", ")}.`,
  );
}

/** Returns an engine on disk if the application has LMDB, or undefined for a copy in memory. */
async function openEngine({ module, backup, directory }: CheckRequest) {
  const lmdb = resolveFrom(module, "@octopii/store-lmdb");
  if (lmdb !== undefined) {
    const engine: Engine = (await import(lmdb)).lmdbEngine();
    await engine.persistence?.open(directory);
    return engine;
  }
  const memoryBytes = systemMeasureMemory().resident.limitBytes;
  if (statSync(backup).size * memoryPerBackupByte <= memoryBytes) return undefined;
  throw new Error(
    "The store is too large for a copy in memory. Install @octopii/store-lmdb in the project.",
  );
}

function resolveFrom(module: string, name: string): string | undefined {
  try {
    return pathToFileURL(createRequire(module).resolve(name)).href;
  } catch {
    return undefined;
  }
}
