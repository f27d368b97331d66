/**
 * What piscina's threads run: it calls the user's function, and answers with how that ended. Left to itself, piscina takes `throw null` for a
 * success, copies errors without their fields, and hands over only what its own `move` has marked. Plain JavaScript, for a thread loads it as it is.
 */
import { createRequire } from "node:module";
import { fileURLToPath, pathToFileURL } from "node:url";
import { inspect } from "node:util";
import { move, transferableSymbol, valueSymbol } from "piscina";

/** Causes can go in a circle. */
const maxCauses = 8;
/** An `import` of what is loaded already takes longer than many a call. The thread keeps its modules anyway. */
const modules = new Map();

export default async function call({ module, name, input }) {
  try {
    const work = await functionOf(module, name);
    const value = await work(input);
    if (value?.[transferableSymbol] === undefined) return { value };
    return move({
      [transferableSymbol]: value[transferableSymbol],
      [valueSymbol]: { value: value[valueSymbol] },
    });
  } catch (error) {
    return { thrown: takenApart(error, maxCauses) };
  }
}

async function functionOf(module, name) {
  if (!modules.has(module))
    modules.set(
      module,
      await exportsOf(module.startsWith("file:") ? fileURLToPath(module) : module),
    );
  const exported = modules.get(module);
  const work = await (exported[name] ?? (name === "default" ? exported : undefined));
  if (typeof work !== "function")
    throw new TypeError(
      `${module} exports no function "${name}": give defineWorkerTask the name of one.`,
    );
  return work;
}

/** As piscina does: `import` does not see all that a CommonJS module exports, and `require` does not load every ES module. */
function exportsOf(path) {
  try {
    return createRequire(import.meta.url)(path);
  } catch {
    return import(pathToFileURL(path).href);
  }
}

/** Makes the `Thrown` of piscina-pool.ts. */
function takenApart(thrown, causesLeft) {
  if (!(thrown instanceof Error)) return { value: canBeCopied(thrown) ? thrown : inspect(thrown) };
  const { name, message, stack, code, cause } = thrown;
  const Kind =
    [TypeError, RangeError, SyntaxError, ReferenceError, URIError, EvalError].find(
      (kind) => thrown instanceof kind,
    ) ?? Error;
  const fields = Object.entries({ ...thrown, name, code }).filter(
    ([, value]) => value !== undefined && canBeCopied(value),
  );
  return {
    value: Object.assign(new Kind(message), { stack }),
    fields: Object.fromEntries(fields),
    cause: cause === undefined || causesLeft === 0 ? undefined : takenApart(cause, causesLeft - 1),
  };
}

function canBeCopied(value) {
  try {
    structuredClone(value);
    return true;
  } catch {
    return false;
  }
}
