import { realpathSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, isAbsolute, normalize, resolve } from "node:path";
import { aDuplexTransport, aTransportChoice, getErrorMessage } from "@octopii/common";
import type { TransportName } from "@octopii/core";
import type { DuplexTransport } from "@octopii/interfaces";
import { Option } from "commander";
import { usageError } from "../errors.ts";
import { forceExitAfterCommand } from "../terminal/output.ts";
import { type ConfigFile, formatValue } from "./config-file.ts";

export type TransportChoice = TransportName | DuplexTransport;

/** Creates `--transport`, whose parsed value is a {@link TransportChoice}. */
export const createTransportOption = (): Option =>
  new Option("--transport <name>", "auto, quic, tcp or ./MODULE.js").argParser((value) => {
    try {
      return loadTransport(value, resolve);
    } catch (error) {
      throw usageError(`--${getErrorMessage(error)}`);
    }
  });

/**
 * Reads the field `transport`, and records its problems in `file`.
 * @param trusted - A value that the user chose outside the file, relative to the working directory.
 */
export function selectTransport(file: ConfigFile, trusted?: string): TransportChoice {
  try {
    return loadTransport(file.get("transport") ?? "auto", (path) =>
      path === trusted ? resolve(path) : locateTrustedModule(file),
    );
  } catch (error) {
    file.problems.push(getErrorMessage(error));
    return "auto";
  }
}

/** Returns the name of a built-in transport, or the default export of the module at a path. */
function loadTransport(value: unknown, locate: (path: string) => string): TransportChoice {
  if (aTransportChoice.accepts(value)) return value as TransportName;
  if (typeof value !== "string" || !(value.startsWith(".") || isAbsolute(value)))
    throw new Error(
      `transport must be auto, quic, tcp or ./MODULE.js, but it is ${formatValue(value)}`,
    );
  try {
    const path = locate(value);
    // The module may keep a tunnel or a timer open, and has no method to close it.
    forceExitAfterCommand();
    const loaded = createRequire(path)(path);
    const transport = loaded.default ?? loaded;
    if (aDuplexTransport.accepts(transport)) return transport;
    throw new Error(`its default export must be ${aDuplexTransport.expected}`);
  } catch (cause) {
    throw new Error(`transport ${value} was not loaded: ${getErrorMessage(cause).split("\n")[0]}`, {
      cause,
    });
  }
}

/** Returns the real path of the module that `file` names, unless someone else could choose it. */
function locateTrustedModule(file: ConfigFile): string {
  const refuse = (why: string) => new Error(`${why}. If you trust it, pass it with --transport`);
  // Commands load these files automatically from the working directory, which may be untrusted.
  if (resolve(file.path).includes(normalize("/.octopii/dev/")))
    throw refuse("a configuration in .octopii/dev may not run code");
  const module = realpathSync(file.filePath("transport"));
  // For a directory, `require` would choose a file that is not checked here.
  if (!statSync(module).isFile()) throw refuse(`${module} is not a file`);
  const user = process.geteuid?.();
  if (user === undefined) throw refuse("the owner of a file cannot be checked on this platform");
  // The set grows to include every parent directory, in which a file could be replaced.
  const paths = new Set([resolve(file.path), realpathSync(file.path), module]);
  for (const path of paths) {
    const stats = statSync(path);
    const isSticky = stats.isDirectory() && (stats.mode & 0o1000) !== 0;
    if (![0, user].includes(stats.uid) || ((stats.mode & 0o022) !== 0 && !isSticky))
      throw refuse(`another user can change ${path}`);
    paths.add(dirname(path));
  }
  return module;
}
