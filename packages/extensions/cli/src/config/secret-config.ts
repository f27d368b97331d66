import { type ClusterSecret, loadSecret } from "@octopii/certificates";
import type { TlsCredentials } from "@octopii/interfaces";
import { Option } from "commander";
import { parsePath } from "../command/argument-parsers.ts";
import type { Io } from "../terminal/output.ts";
import { fileFields } from "./certificate-config.ts";
import type { ConfigFile } from "./config-file.ts";

/** The options `secret` and `secretFile`. */
export interface SecretSource {
  readonly secret?: string;
  readonly secretFile?: string;
}

/** Creates `--secret-file`. No flag takes the secret itself, because `ps` shows arguments. */
export const createSecretOption = (): Option =>
  new Option("--secret-file <file>", "the secret (env: OCTOPII_SECRET[_FILE])").argParser(
    parsePath,
  );

/** Returns the secret that `--secret-file` names, or else the variables; undefined if none does. */
export function findSecretSource(
  flag: string | undefined,
  env: Io["env"],
): SecretSource | undefined {
  if (flag !== undefined) return { secretFile: flag };
  const secret = env.OCTOPII_SECRET?.trim();
  const secretFile = env.OCTOPII_SECRET_FILE?.trim();
  if (!secret && !secretFile) return undefined;
  return { ...(secret && { secret }), ...(secretFile && { secretFile }) };
}

/** Returns whether a configuration has a secret in place of certificates. */
export const hasSecret = (file: ConfigFile): boolean =>
  file.get("secret") !== undefined || file.get("secretFile") !== undefined;

/** Returns the secret that a configuration names, and records any problems. */
export function readSecretSource(file: ConfigFile): SecretSource {
  for (const name of ["certificates", ...fileFields])
    if (file.get(name) !== undefined)
      file.problems.push(`${name} cannot be combined with a secret: set only one`);
  const secret = file.get("secret") as string | undefined;
  return {
    ...(secret !== undefined && { secret }),
    ...(file.get("secretFile") !== undefined && { secretFile: file.filePath("secretFile") }),
  };
}

/**
 * Loads the secret of a configuration.
 * @throws if the configuration has any problem, or the secret is unreadable or another cluster's.
 */
export async function loadConfiguredSecret(
  file: ConfigFile,
  source: SecretSource = readSecretSource(file),
): Promise<ClusterSecret> {
  file.check();
  const secret = await loadSecret(source);
  const cluster = file.get("cluster") ?? secret.cluster;
  if (cluster !== secret.cluster)
    file.problems.push(`the secret is for cluster ${secret.cluster}, not ${String(cluster)}`);
  file.check();
  return secret;
}

/** Issues the credentials of one command, which stay in memory. The audit log shows their name. */
export const issueAdminCredentials = (secret: ClusterSecret): Promise<TlsCredentials> =>
  secret.issueClientCredentials({ name: "secret-holder", role: "admin" });
