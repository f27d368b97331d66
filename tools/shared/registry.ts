import { tmpdir } from "node:os";
import { run } from "./run.ts";

/** Restores the CA certificates that the npm registry may need. Tests run without them. */
export const registryEnv: NodeJS.ProcessEnv = {
  NODE_EXTRA_CA_CERTS: process.env.OCTOPII_TEST_EXTRA_CA_CERTS,
};

export async function isRegistryReachable(): Promise<boolean> {
  const args = ["view", "tsx", "version", "--fetch-retries=0"];
  return (
    (await run("npm", args, { cwd: tmpdir(), env: registryEnv, timeoutMs: 240_000 })).code === 0
  );
}
