import { symlinkSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { repositoryRoot } from "../shared/root.ts";
import { runChecked } from "../shared/run.ts";
import type { ApiServer } from "./api-server.ts";

/** Runs a script, and returns its stdout. Rejects with its output once a command fails. */
export type Shell = (script: string) => Promise<string>;

/** A PATH that includes the programs of `.ci/install-tools`. */
export const toolPath: string = [
  process.env.PATH,
  join(repositoryRoot, ".cache/tools/bin"),
  "/usr/sbin",
].join(delimiter);

/**
 * Returns a shell in the server's directory, with a link to `deploy`. Its kubectl and Helm reach
 * only that server, whatever the user's variables and settings select.
 */
export function createShell({ kubeconfig }: ApiServer): Shell {
  const cwd = dirname(kubeconfig);
  symlinkSync(join(repositoryRoot, "deploy"), join(cwd, "deploy"));
  const variables = [`PATH=${toolPath}`, `HOME=${cwd}`, `KUBECONFIG=${kubeconfig}`];
  return async (script) => {
    const args = ["-i", ...variables, "bash", "-eo", "pipefail", "-c", script];
    return (await runChecked({ cwd }, "env", args)).stdout;
  };
}
