import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";

const { OCTOPII_BENCH_BASELINE: path, INIT_CWD: base = "." } = process.env;

/** The directory of this checkout. */
export const checkout: string = resolve(import.meta.dirname, "../../..");

/** The directory of the built checkout that this one is compared with, if any. */
export const baseline: string | undefined = path === undefined ? undefined : resolve(base, path);

/** Loads the build of `@octopii/core` in the checkout at `directory`. */
export function importCore(directory: string): Promise<typeof import("@octopii/core")> {
  return import(pathToFileURL(join(directory, "packages/core/dist/index.js")).href);
}

/** Loads the build of `@octopii/http` in the checkout at `directory`. */
export function importHttp(directory: string): Promise<typeof import("@octopii/http")> {
  return import(pathToFileURL(join(directory, "packages/extensions/http/dist/index.js")).href);
}

/** Loads the build of `@octopii/store` in the checkout at `directory`. */
export function importStore(directory: string): Promise<typeof import("@octopii/store")> {
  return import(pathToFileURL(join(directory, "packages/extensions/store/dist/index.js")).href);
}
