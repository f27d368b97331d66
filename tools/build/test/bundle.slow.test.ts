import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, it } from "vitest";
import { repositoryRoot } from "../../shared/root.ts";
import { locatePackage } from "../../shared/workspace.ts";
import { bundleProgram } from "./bundle-program.ts";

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
  const outDir = createTestDirectory({ "source.mjs": program });
  const bundle = await bundleProgram(join(outDir, "source.mjs"), outDir, { noExternal: [/./] });
  // pnpm sets NODE_PATH, through which the bundle would find the binary.
  const { stdout } = await promisify(execFile)(process.execPath, [bundle], { env: {} });
  expect(stdout).toBe(`${"QUIC is unavailable; using TCP\n".repeat(2)}n1\n`);
});
