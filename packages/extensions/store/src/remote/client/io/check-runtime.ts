import { StoreError } from "../../../definition/errors.ts";

/** @throws {StoreError} `UNSUPPORTED_RUNTIME` unless this is Node.js, or at least Bun 1.4. */
export function checkRuntime(): void {
  const name = findUnsupportedRuntime();
  if (name === null) return;
  const message = `${name} is not supported. Run the store on Node.js 26, Bun 1.4 or newer. Code in other runtimes can call such a server over HTTP.`;
  throw new StoreError("OCTOPII_STORE_UNSUPPORTED_RUNTIME", message);
}

function findUnsupportedRuntime(): string | null {
  // These runtimes can emulate `process.versions.node`, so they are tested first.
  if ("EdgeRuntime" in globalThis || "WebSocketPair" in globalThis) return "An edge runtime";
  if ("Deno" in globalThis) return "Deno";
  const { bun, node } = globalThis.process?.versions ?? {};
  if (bun !== undefined)
    return bun.localeCompare("1.4", "en", { numeric: true }) < 0 ? `Bun ${bun}` : null;
  // Loading the package has checked the version of Node.js.
  return node === undefined ? "This JavaScript runtime" : null;
}
