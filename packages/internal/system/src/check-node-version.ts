const minMajor = 26;

/**
 * Package managers only warn about `engines`, and an older Node.js loads the packages. It would
 * fail at the first missing method, perhaps after a node has converted its data directory.
 * @throws {Error} on an older Node.js.
 */
export function checkNodeVersion(): void {
  const { node, bun, deno } = globalThis.process?.versions ?? {};
  // Other runtimes report the version of Node.js that they imitate.
  if (node === undefined || bun !== undefined || deno !== undefined) return;
  if (Number.parseInt(node, 10) >= minMajor) return;
  throw new Error(
    `Octopii needs Node.js ${minMajor} or newer, but this is Node.js ${node}. Upgrade Node.js.`,
  );
}
