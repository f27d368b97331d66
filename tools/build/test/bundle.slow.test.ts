import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { build } from "tsup";
import { expect, it, onTestFinished } from "vitest";
import { repositoryRoot } from "../../shared/root.js";
import { locatePackage } from "../../shared/workspace.js";

const locate = (name: string): string =>
  JSON.stringify(join(locatePackage(repositoryRoot, name), "dist/index.js"));

const program = `
import { createTransport } from ${locate("core")};
import { createAuthority, issueNodeCertificate } from ${locate("certificates")};

const authority = await createAuthority({ cluster: "reef" });
const own = await issueNodeCertificate(authority, { cluster: "reef", nodeId: 1, name: "n1" });
const credentials = { ...own, authorities: authority.certificate };
const ignore = () => undefined;
const warn = (_, message) => console.log(message);
const logger = { trace: ignore, debug: ignore, info: ignore, warn, error: warn };
const [server, client] = await Promise.all([1, 2].map(() => createTransport({ credentials, findRefusal: () => null }, { logger })));
const { address } = await server.listen({ address: "127.0.0.1:0", onConnection: ignore });
console.log((await client.connect(address, { timeoutMs: 20_000 })).peer.name);
await Promise.all([client.close(), server.close()]);
`;

it("falls back to TCP in a bundle, which lacks the native QUIC binary", async () => {
  const outDir = mkdtempSync(join(tmpdir(), "octopii-bundle-"));
  onTestFinished(() => rmSync(outDir, { recursive: true }));
  const source = join(outDir, "source.mjs");
  writeFileSync(source, program);
  await build({
    config: false,
    silent: true,
    entry: { bundle: source },
    outDir,
    outExtension: () => ({ js: ".mjs" }),
    format: "esm",
    target: "node20",
    splitting: false,
    noExternal: [/./],
  });
  // pnpm sets NODE_PATH, through which the bundle would find the binary.
  const { stdout } = await promisify(execFile)(process.execPath, [join(outDir, "bundle.mjs")], {
    env: {},
  });
  expect(stdout).toBe(`${"QUIC is unavailable; using TCP\n".repeat(2)}n1\n`);
});
