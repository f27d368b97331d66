import { writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { createSecret, loadSecret } from "@octopii/certificates";
import { containsSecret, getErrorCode } from "@octopii/common";
import { type Command, Option } from "commander";
import { parsePath } from "../command/argument-parsers.js";
import { type Io, usageError, withUsageErrors } from "../command/command.js";
import { createSecretOption, findSecretSource } from "../config/secret-config.js";
import { inputError } from "../errors.js";
import { makePrivateDirectory, readIfExists } from "../files/files.js";
import { printResult } from "../terminal/output.js";
import { warnOfInheritedAccess } from "./warn-of-inherited-access.js";

const help = `
Examples:
  octopii certs secret --cluster shop --out shop.secret
  octopii certs secret --from old.secret --trust new.secret

Give every node the same secret, as OCTOPII_SECRET or OCTOPII_SECRET_FILE.
Anyone who has it can act as any member or as an admin. It never expires.

To rotate it, restart the nodes one at a time with each of these in turn: the old
secret that trusts the new one, the new one that trusts the old, and the new one.

Exit codes: 0 success; 2 invalid input.`;

interface SecretFlags {
  readonly cluster?: string;
  readonly from?: string;
  readonly trust?: string;
  readonly env?: true;
  readonly out?: string;
}

/** Adds `secret` and `authorities` to `octopii certs`. */
export function addSecretCommands(certs: Command, io: Io): void {
  const print = (field: string, text: string): void =>
    printResult({ io, json: certs.opts().json }, { [field]: text }, text);
  certs
    .command("secret")
    .description("Create the one secret from which a cluster runs")
    .addOption(new Option("--cluster <name>", "name of the cluster").conflicts(["from", "trust"]))
    .option("--from <file>", "for a rotation, keep the key of this secret", parsePath)
    .option("--trust <file>", "and also trust this secret or authority.pem", parsePath)
    .option("--env", "write OCTOPII_SECRET=..., for an env_file of Docker Compose")
    .option("--out <file>", "write a new private file (default: stdout)", parsePath)
    .addHelpText("after", help)
    .action(async (flags: SecretFlags) => {
      const secret = await buildSecret(flags);
      const line = flags.env ? `OCTOPII_SECRET=${secret}` : secret;
      if (flags.out === undefined) return print("secret", line);
      writeSecret(flags.out, line);
      print("secretFile", flags.out);
      warnOfInheritedAccess(flags.out, io);
    });
  certs
    .command("authorities")
    .description("Print the public authority.pem of a secret")
    .addOption(createSecretOption())
    .action(async ({ secretFile }: { readonly secretFile?: string }) => {
      const source = findSecretSource(secretFile, io.env);
      if (source === undefined) throw usageError("pass --secret-file, or set OCTOPII_SECRET");
      const { authorities } = await loadSecret(source);
      print("authorities", authorities.trim());
    });
}

async function buildSecret({ cluster, from, trust }: SecretFlags): Promise<string> {
  if (cluster !== undefined) return withUsageErrors(() => createSecret({ cluster }));
  if (from === undefined || trust === undefined)
    throw usageError("pass --cluster <name>, or both --from and --trust");
  const secret = await loadSecret({ secretFile: from });
  const text = readIfExists(trust);
  if (text === null) throw inputError(`${trust} does not exist. Pass a secret or authority.pem.`);
  if (!containsSecret(text)) return secret.exportTrusting(text);
  const other = await loadSecret({ secretFile: trust });
  return secret.exportTrusting(other.getAuthority().certificate);
}

/** Never replaces a file, which may hold the only copy of a running cluster's secret. */
function writeSecret(path: string, secret: string): void {
  makePrivateDirectory(dirname(path));
  try {
    writeFileSync(path, `${secret}\n`, { flag: "wx", mode: 0o600, flush: true });
  } catch (error) {
    if (getErrorCode(error) !== "EEXIST") throw error;
    throw inputError(`${path} already exists and will not be overwritten. Choose another file.`);
  }
}
