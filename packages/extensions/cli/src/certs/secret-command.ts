import { writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { createSecret, loadSecret } from "@octopii/certificates";
import { containsSecret, getErrorCode } from "@octopii/common";
import { adoptSecret } from "@octopii/core";
import { type Command, Option } from "commander";
import { parsePath } from "../command/argument-parsers.ts";
import { toAction } from "../command/command.ts";
import { createNodeConfigOption, readStoppedNodeConfig } from "../config/node-config.ts";
import {
  createSecretOption,
  findSecretSource,
  type SecretSource,
} from "../config/secret-config.ts";
import { inputError, usageError, withUsageErrors } from "../errors.ts";
import { makePrivateDirectory, readIfExists } from "../files/files.ts";
import { type Output, printResult } from "../terminal/output.ts";
import { warnOfInheritedAccess } from "./warn-of-inherited-access.ts";

const help = `
Examples:
  octopii certs secret --cluster shop --out shop.secret
  octopii certs secret --from old.secret --trust new.secret

Give every node the same secret, as OCTOPII_SECRET or OCTOPII_SECRET_FILE.
Anyone who has it can act as any member or as an admin. It never expires.

To rotate it, restart the nodes one at a time with each of these in turn: the old
secret that trusts the new one, the new one that trusts the old, and the new one.

Exit codes: 0 success; 2 invalid input.`;

const adoptHelp = `
Use this command if the cluster's secret or certificate authority is lost. Stop
all nodes, and configure each with the new one. Run the command once on each
node, and start them. No write is lost.

Do not run it before every start: the node would then accept the directory of
another cluster with the same name.`;

interface SecretFlags {
  readonly cluster?: string;
  readonly from?: string;
  readonly trust?: string;
  readonly env?: true;
  readonly out?: string;
}

/** Adds `secret`, `authorities` and `adopt` to `octopii certs`. */
export function addSecretCommands(certs: Command): void {
  certs
    .command("secret")
    .description("Create the one secret from which a cluster runs")
    .addOption(new Option("--cluster <name>", "name of the cluster").conflicts(["from", "trust"]))
    .option("--from <file>", "for a rotation, keep the key of this secret", parsePath)
    .option("--trust <file>", "and also trust this secret or authority.pem", parsePath)
    .option("--env", "write OCTOPII_SECRET=..., for an env_file of Docker Compose")
    .option("--out <file>", "write a new private file (default: stdout)", parsePath)
    .addHelpText("after", help)
    .action(toAction(printSecret));
  certs
    .command("authorities")
    .description("Print the public authority.pem of a secret")
    .addOption(createSecretOption())
    .action(toAction(printAuthorities));
  certs
    .command("adopt")
    .description("Make a stopped node's data directory accept a new secret or authority")
    .addOption(createNodeConfigOption("the stopped node (default: the OCTOPII_* variables)"))
    .addHelpText("after", adoptHelp)
    .action(toAction(adopt));
}

async function printSecret(output: Output, flags: SecretFlags): Promise<void> {
  const { env, out } = flags;
  const secret = `${env ? "OCTOPII_SECRET=" : ""}${await buildSecret(flags)}`;
  if (out === undefined) return printResult(output, { secret }, secret);
  writeSecret(out, secret);
  printResult(output, { secretFile: out }, out);
  warnOfInheritedAccess(out, output.io);
}

async function printAuthorities(output: Output, { secretFile }: SecretSource): Promise<void> {
  const source = findSecretSource(secretFile, output.io.env);
  if (source === undefined) throw usageError("pass --secret-file, or set OCTOPII_SECRET");
  const authorities = (await loadSecret(source)).authorities.trim();
  printResult(output, { authorities }, authorities);
}

async function adopt(output: Output, { config }: { readonly config?: string }): Promise<void> {
  const node = readStoppedNodeConfig(config);
  await adoptSecret(node);
  const { cluster, directory } = node;
  printResult(
    output,
    { cluster, directory },
    `${directory} now accepts the configured secret or authority. Repeat this on the other nodes, then start all of them.`,
  );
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
