import { existsSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import {
  type CertificateInfo,
  checkValidity,
  createAuthority,
  type IssuedCertificate,
  issueClientCertificate,
  issueNodeCertificate,
  loadSecret,
  readCertificate,
} from "@octopii/certificates";
import { findPemCertificates } from "@octopii/common";
import type { ClientRole } from "@octopii/interfaces";
import { systemClock } from "@octopii/system";
import { type Command, Option } from "commander";
import {
  integerParser,
  parseNodeAddresses,
  parseNodeId,
  parsePath,
  parseSeconds,
} from "../command/argument-parsers.ts";
import { toAction } from "../command/command.ts";
import { fileFields, findCertificateFiles, hasCertificate } from "../config/certificate-config.ts";
import { storeFields } from "../config/client-config.ts";
import { ConfigFile } from "../config/config-file.ts";
import { anyConfigFields, readNodeVariables } from "../config/node-config.ts";
import { createSecretOption, findSecretSource, hasSecret } from "../config/secret-config.ts";
import { getKeyPairPaths, type KeyPairPaths } from "../dev/layout.ts";
import { inputError, usageError, withUsageErrors } from "../errors.ts";
import { makePrivateDirectory, readIfExists, writeFileAtomic } from "../files/files.ts";
import { giveToDirectoryOwner, isRoot } from "../files/ownership.ts";
import { type Io, type Output, printResult } from "../terminal/output.ts";
import { checkRevocation, type RevocationFlags } from "./check-revocation.ts";
import { addRevokeCommands } from "./revoke-command.ts";
import { validateKeyHolder } from "./rotation-proof.ts";
import { addSecretCommands } from "./secret-command.ts";
import { warnOfInheritedAccess } from "./warn-of-inherited-access.ts";

const help = `
Examples:
  octopii certs secret --cluster shop --out shop.secret
  octopii certs issue --secret-file shop.secret --client web --out web
  octopii certs init --cluster shop
  octopii certs issue --node 1 --out node-1
  octopii certs issue --nodes 5 --out tls
  octopii certs issue --client ada --role admin
  octopii certs rotate --certificates tls --node 1 --addresses 10.0.0.1:7001

Anyone who has authority.key can join the cluster, so keep it off the nodes.
Only rotate overwrites files, and keeps their owner and mode. When root runs a
command, new files except authority.key and a secret belong to the owner of
their directory.

Exit codes: 0 success; 1 (show) a certificate has expired, is not yet valid, or
is in the last quarter of its lifetime (at most 30 days), (revoke) the change
failed, or (rotate) the certificate is revoked or the cluster did not respond;
2 invalid input.`;

const defaultAuthority = "authority";
const dayMs = 24 * 60 * 60 * 1000;
const maxDays = 36_500;

/** The options shared by the subcommands that write a certificate. */
interface IssueOptions {
  readonly authority?: string;
  readonly secretFile?: string;
  readonly days?: number;
}

export function addCertsCommand(program: Command): void {
  const certs = program
    .command("certs")
    .option("--json", "print the result as JSON")
    .addHelpText("after", help);
  const addSubcommand = (name: string, defaultDays: number | string): Command =>
    certs
      .command(name)
      .option("--authority <dir>", `directory of the CA (default: "${defaultAuthority}")`)
      .option(
        "--days <n>",
        `days of validity (default: ${defaultDays})`,
        integerParser(1, maxDays),
      );
  addSecretCommands(certs);

  addSubcommand("init", 3650)
    .description("Create a cluster's certificate authority: authority.pem and authority.key")
    .requiredOption("--cluster <name>", "name of the cluster")
    .action(toAction(init));
  addSubcommand("issue", 365)
    .description("Issue node-ID.pem and .key, or NAME.pem and .key, and copy authority.pem")
    .addOption(createSecretOption().conflicts("authority"))
    .addOption(
      new Option("--node <id>", "issue for a node").argParser(parseNodeId).conflicts("client"),
    )
    .addOption(
      new Option("--nodes <count>", "issue for the nodes 1 to COUNT")
        .argParser(integerParser(1, 100))
        .conflicts(["node", "client", "role"]),
    )
    .option("--client <name>", "issue for a client")
    .addOption(
      new Option("--role <role>", "role of the client (default: read-write)")
        .choices(["admin", "read-write", "read-only"])
        .conflicts("node"),
    )
    .option("--out <dir>", "output directory", ".")
    .action(toAction(issue));
  defineRotate(addSubcommand("rotate", "as many as before"));
  addRevokeCommands(certs);
  certs
    .command("show <files...>")
    .description("Print the identity and validity period of certificates")
    .action(toAction(printCertificates));
}

function defineRotate(subcommand: Command): void {
  subcommand
    .description("Replace a certificate in place; a running node loads it within seconds")
    .addOption(createSecretOption().conflicts("authority"))
    .option("--certificates <dir>", "its directory (env: OCTOPII_CERTIFICATES)", parsePath)
    .option("--node <id>", "its node, if the directory has several (env: OCTOPII_ID)", parseNodeId)
    .addOption(
      new Option("--config <file>", "node or client configuration that names it").conflicts(
        "certificates",
      ),
    )
    .option(
      "--addresses <list>",
      "the nodes (default: those in --config or the variables)",
      parseNodeAddresses,
    )
    .option("--timeout <seconds>", "how long to wait for them (default: 10)", parseSeconds)
    .option("--offline", "do not check with the cluster that it is not revoked")
    .action(toAction(rotate));
}

async function init(
  output: Output,
  options: IssueOptions & { readonly cluster: string },
): Promise<void> {
  const { cluster } = options;
  const paths = getKeyPairPaths(options.authority ?? defaultAuthority, "authority");
  rejectExisting(paths);
  const authority = await withUsageErrors(() =>
    createAuthority({ cluster, ...toValidity(options) }),
  );
  // If root runs this command, root keeps the authority's key, because no node needs to read it.
  writeNew(paths, authority, "caller");
  printPaths(output, paths);
}

async function issue(
  output: Output,
  options: IssueOptions & {
    readonly node?: number;
    readonly nodes?: number;
    readonly client?: string;
    readonly role?: ClientRole;
    readonly out: string;
  },
): Promise<void> {
  const { node = null, nodes, client, role = null, out } = options;
  if ((node ?? nodes ?? client) === undefined)
    throw usageError("either --node <id> or --client <name> is required");
  const { authority, authorities } = await loadSigner(options, output.io);
  const cluster = readCertificate(authority.certificate).cluster ?? "";
  const nodeIds = nodes === undefined ? [node] : Array.from({ length: nodes }, (_, i) => i + 1);
  const all: { issued: IssuedCertificate; paths: KeyPairPaths }[] = [];
  // Nothing is written until every name is known to be valid and unused.
  for (const nodeId of nodeIds) {
    const name = client ?? `node-${nodeId}`;
    const issued = await issueCertificate(authority, { cluster, name, nodeId, role }, options);
    const paths = getKeyPairPaths(out, name);
    rejectExisting(paths);
    all.push({ issued, paths });
  }
  for (const { issued, paths } of all) {
    writeNew(paths, issued);
    printPaths(output, paths);
  }
  // With authority.pem, the directory can be used as the option `certificates`. An existing file is
  // kept, because it may list several authorities.
  const copy = join(out, "authority.pem");
  if (!existsSync(copy)) writeFileAtomic(copy, authorities, 0o644, "directory");
}

async function rotate(
  output: Output,
  options: IssueOptions & RevocationFlags & HolderFlags & { readonly offline?: true },
): Promise<void> {
  const file = openHolderConfig(options);
  const { authorities, ...paths } = findCertificateFiles(file);
  if (paths.certificate !== "" && paths.certificate === paths.privateKey)
    file.problems.push("certificate and privateKey must be separate files to be rotated");
  file.check();
  const oldText = readText(paths.certificate);
  const old = readCertificate(oldText);
  const { authority } = await loadSigner(options, output.io);
  assertTrusted(authority, authorities);
  const { cluster, name, nodeId, role, serialNumber } = old;
  if (cluster === null || name === null) {
    throw inputError(`${paths.certificate} is not a node or client certificate.`);
  }
  if (options.node !== undefined && options.node !== nodeId)
    throw inputError(
      `${paths.certificate} is not the certificate of node ${options.node}. Check --node and the directory.`,
    );
  const keyOwner = isRoot()
    ? validateKeyHolder({ ...paths, authorities }, oldText, authority.certificate)
    : "previous";
  if (!options.offline) {
    const trust = { authority, authorities: readText(authorities) };
    await checkRevocation(file, { cluster, serialNumber }, trust, options);
  }
  const oldDays = Math.round((old.notAfterMs - old.notBeforeMs) / dayMs);
  const { days = Math.min(maxDays, Math.max(1, oldDays)) } = options;
  const issued = await issueCertificate(authority, { cluster, name, nodeId, role }, { days });
  writeFileAtomic(paths.privateKey, issued.privateKey, 0o600, keyOwner);
  writeFileAtomic(paths.certificate, issued.certificate, 0o644);
  printPaths(output, paths, describe(paths.certificate, readCertificate(issued.certificate)));
}

/** The flags of `certs rotate` that select the certificate. */
interface HolderFlags {
  readonly config?: string;
  readonly certificates?: string;
  readonly node?: number;
}

/** Returns the configuration of a certificate's holder, from a file, the flags or the variables. */
function openHolderConfig({ config, certificates, node }: HolderFlags): ConfigFile {
  const defaultPath = certificates === undefined ? process.env.OCTOPII_CONFIG?.trim() : undefined;
  const file = new ConfigFile(config ?? (defaultPath || undefined));
  file.rejectUnknown(anyConfigFields);
  if (hasSecret(file))
    throw inputError(
      `${file.path} has a secret, so it has no certificate to renew. To replace the secret, see "octopii certs secret --help".`,
    );
  if (node !== undefined) file.addDefaults({ id: node });
  if (config !== undefined) return file;

  const fields = readNodeVariables(storeFields);
  if (certificates !== undefined) {
    for (const name of fileFields) delete fields[name];
    fields.certificates = resolve(certificates);
  }
  file.addDefaults(fields);
  if (!hasCertificate(file))
    throw usageError("pass --certificates <dir> or --config <file>, or set OCTOPII_CERTIFICATES");
  return file;
}

/** Issues a node certificate, or a client certificate if `nodeId` is null. */
function issueCertificate(
  authority: IssuedCertificate,
  {
    nodeId,
    role,
    ...names
  }: { cluster: string; name: string } & Pick<CertificateInfo, "nodeId" | "role">,
  options: IssueOptions,
): Promise<IssuedCertificate> {
  const request = { ...names, ...toValidity(options) };
  return withUsageErrors(() =>
    nodeId === null
      ? issueClientCertificate(authority, { ...request, ...(role !== null && { role }) })
      : issueNodeCertificate(authority, { ...request, nodeId }),
  );
}

/**
 * Throws unless the file `authorities` lists the signing authority. Otherwise a rotation would
 * replace a working certificate with one that the node rejects at its next start.
 */
function assertTrusted({ certificate }: IssuedCertificate, authorities: string): void {
  const { fingerprint } = readCertificate(certificate);
  if (readAll(authorities).some((trusted) => trusted.fingerprint === fingerprint)) return;
  throw inputError(
    `The authority is not listed in ${authorities}, so nothing was changed. Pass another --authority, or first add this one to that file on every node.`,
  );
}

function printPaths(
  output: Output,
  paths: KeyPairPaths,
  text = `${paths.certificate}\n${paths.privateKey}`,
): void {
  printResult(output, paths, text);
  warnOfInheritedAccess(paths.privateKey, output.io);
}

/** @returns The exit code. */
function printCertificates(output: Output, files: readonly string[]): number {
  const found = files.flatMap((file) =>
    readAll(file).map((info) => ({ file, state: checkValidity(info).state, ...info })),
  );
  printResult(output, found, found.map((one) => describe(one.file, one)).join("\n"));
  return found.every(({ state }) => state === "valid") ? 0 : 1;
}

function describe(file: string, info: CertificateInfo): string {
  const { kind, cluster, nodeId, name, role, fingerprint } = info;
  const subject =
    kind === "node"
      ? `node ${nodeId} (${name})`
      : kind === "client"
        ? `${role} client ${name}`
        : kind;
  const date = (ms: number): string => new Date(ms).toISOString().slice(0, 10);
  const period = `${date(info.notBeforeMs)} to ${date(info.notAfterMs)}`;
  return `${file}: ${subject} of cluster ${cluster}, ${period}. ${checkValidity(info).message}\n  SHA-256 ${fingerprint}\n  Serial number ${info.serialNumber}`;
}

/** Reads all certificates in a PEM file. It has several while a cluster changes its authority. */
function readAll(path: string): CertificateInfo[] {
  const blocks = findPemCertificates(readText(path));
  if (blocks.length > 0) return blocks.map((block) => readCertificate(block));
  throw inputError(`${path} contains no PEM certificate. Pass the .pem file that was issued.`);
}

function readText(path: string): string {
  const text = readIfExists(path);
  if (text === null) throw inputError(`${path} does not exist. Pass the path of a certificate.`);
  return text;
}

/** Returns the authority that signs, and those that the new certificate's holder must trust. */
async function loadSigner(
  options: IssueOptions,
  { env }: Io,
): Promise<{ authority: IssuedCertificate; authorities: string }> {
  const source = findSecretSource(options.secretFile, env);
  if (source === undefined || options.authority !== undefined) {
    const authority = readAuthority(options);
    return { authority, authorities: authority.certificate };
  }
  if (options.secretFile === undefined && existsSync(join(defaultAuthority, "authority.key")))
    throw usageError(
      `both ./${defaultAuthority} and the secret in the variables could sign. Pass --authority or --secret-file`,
    );
  const secret = await loadSecret(source);
  return { authority: secret.getAuthority(), authorities: secret.authorities };
}

function readAuthority(options: IssueOptions): IssuedCertificate {
  const paths = getKeyPairPaths(options.authority ?? defaultAuthority, "authority");
  for (const path of Object.values(paths)) {
    if (existsSync(path)) continue;
    throw inputError(
      `No certificate authority in ${dirname(path)}: ${path} is missing. Run "octopii certs init", or pass --authority or --secret-file.`,
    );
  }
  return {
    certificate: readText(paths.certificate),
    privateKey: readText(paths.privateKey),
  };
}

function toValidity({ days }: IssueOptions): { readonly validityDays?: number } {
  return days === undefined ? {} : { validityDays: days };
}

function rejectExisting(paths: KeyPairPaths): void {
  const existing = Object.values(paths).find((path) => existsSync(path));
  if (existing === undefined) return;
  throw inputError(
    `${existing} already exists and will not be overwritten. Remove it, or choose another directory.`,
  );
}

/**
 * Writes a key pair, with a clear error if the user named a file instead of a directory.
 * @param keyOwner - Who gets the key if root runs the command.
 */
function writeNew(
  paths: KeyPairPaths,
  issued: IssuedCertificate,
  keyOwner: "directory" | "caller" = "directory",
): void {
  try {
    const startedAt = systemClock.wallTime();
    makePrivateDirectory(dirname(paths.certificate), (path) =>
      giveToDirectoryOwner(path, startedAt),
    );
    writeFileAtomic(paths.privateKey, issued.privateKey, 0o600, keyOwner);
    writeFileAtomic(paths.certificate, issued.certificate, 0o644, "directory");
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    if (!["EEXIST", "ENOTDIR"].includes(code)) throw error;
    const message = `${dirname(paths.certificate)} is not a directory. Pass the path of a directory.`;
    throw inputError(message, { cause: error });
  }
}
