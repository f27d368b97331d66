/**
 * The entry point of worker threads: calls the user's function and returns its outcome. This
 * wrapper exists because piscina treats `throw null` as success, drops the fields of errors, and
 * transfers only values marked by its own `move`. It is plain JavaScript because threads load it
 * without a build step.
 */
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { fileURLToPath, pathToFileURL } from "node:url";
import { move, transferableSymbol, valueSymbol } from "piscina";

/** A chain of causes can be cyclic. */
const maxCauses = 8;
/** Even a cached `import` takes longer than many calls, so keep the exports here. */
const modules = new Map();

export default async function call(request) {
  const outcome = await run(request);
  // The caller may close the runtime next, which would drop output that the thread still buffers.
  for (const output of [process.stdout, process.stderr]) {
    if (output.writableLength > 0) await new Promise((resolve) => output.write("", resolve));
  }
  // Lets the main thread distinguish an outcome that cannot be cloned from a thread that exited.
  Atomics.store(request.hasReturned, 0, 1);
  return outcome;
}

async function run({ module, name, input }) {
  try {
    const work = await loadFunction(module, name);
    const value = await work(input);
    if (value?.[transferableSymbol] === undefined) return { value };
    return move({
      [transferableSymbol]: value[transferableSymbol],
      [valueSymbol]: { value: value[valueSymbol] },
    });
  } catch (error) {
    return { thrown: serializeError(error, maxCauses) };
  }
}

async function loadFunction(module, name) {
  if (!modules.has(module)) modules.set(module, await loadExports(findFile(module)));
  const exported = modules.get(module);
  const work = await (exported[name] ?? (name === "default" ? exported : undefined));
  if (typeof work !== "function")
    throw new TypeError(
      `${module} does not export a function "${name}". Pass the name of an exported function to defineWorkerTask().`,
    );
  return work;
}

/**
 * TypeScript code names a module by its compiled extension. Uses the source if only that exists,
 * because neither Node.js nor the `require` hook of tsx does so for this JavaScript file's imports.
 */
function findFile(module) {
  const path = module.startsWith("file:") ? fileURLToPath(module) : module;
  const sources = [path.replace(/\.([cm]?)js$/, ".$1ts"), path.replace(/\.jsx?$/, ".tsx")];
  return [path, ...sources].find((file) => existsSync(file)) ?? path;
}

/**
 * Tries `require`, then `import`, as piscina does: `import` misses some CommonJS exports, and
 * `require` cannot load every ES module.
 */
function loadExports(path) {
  try {
    return createRequire(import.meta.url)(path);
  } catch (requireError) {
    return import(pathToFileURL(path).href).catch((error) => {
      // If a loader such as `tsx/cjs` hooks only `require`, that error has the real cause.
      throw error?.code === "ERR_UNKNOWN_FILE_EXTENSION" ? requireError : error;
    });
  }
}

/** Serializes a thrown value as the `Thrown` type of piscina-pool.ts. */
function serializeError(thrown, causesLeft) {
  // An object stays an object, because its text would put all its fields into error messages.
  if (!(thrown instanceof Error))
    return { value: isCloneable(thrown) ? thrown : (pickCloneable(thrown, 3) ?? String(thrown)) };
  const { name, message, stack, code, cause } = thrown;
  const Kind =
    [TypeError, RangeError, SyntaxError, ReferenceError, URIError, EvalError].find(
      (kind) => thrown instanceof kind,
    ) ?? Error;
  const fields = Object.entries({ ...thrown, name, code }).filter(
    ([, value]) => value !== undefined && isCloneable(value),
  );
  return {
    value: Object.assign(new Kind(message), { stack }),
    fields: Object.fromEntries(fields),
    cause:
      cause === undefined || causesLeft === 0 ? undefined : serializeError(cause, causesLeft - 1),
    errors:
      thrown instanceof AggregateError && causesLeft > 0
        ? thrown.errors.map((error) => serializeError(error, causesLeft - 1))
        : undefined,
  };
}

/** Returns `value` without its functions, symbols and getters, or undefined if it is one. */
function pickCloneable(value, levelsLeft) {
  if (isCloneable(value)) return value;
  if (typeof value !== "object" || levelsLeft === 0) return undefined;
  const fields = Object.keys(value)
    .map((key) => [key, Object.getOwnPropertyDescriptor(value, key).value])
    .map(([key, field]) => [key, pickCloneable(field, levelsLeft - 1)])
    .filter(([, field]) => field !== undefined);
  return Array.isArray(value) ? fields.map(([, item]) => item) : Object.fromEntries(fields);
}

function isCloneable(value) {
  try {
    structuredClone(value);
    return true;
  } catch {
    return false;
  }
}
