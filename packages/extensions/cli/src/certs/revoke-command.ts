import { createReadStream } from "node:fs";
import { createInterface } from "node:readline";
import { readCertificate } from "@octopii/certificates";
import { hasSerialChecksum } from "@octopii/common";
import type { Command } from "commander";
import { addClusterOptions, type ClusterCall, withCluster } from "../client/cluster-command.ts";
import { runChange, runRead } from "../client/requests.ts";
import { parsePath } from "../command/argument-parsers.ts";
import { type Invocation, toAction, toActionWith } from "../command/command.ts";
import { describeFileError } from "../config/config-file.ts";
import { inputError, usageError } from "../errors.ts";
import { readIfExists } from "../files/files.ts";
import { printResult } from "../terminal/output.ts";
import { warnOfSecret } from "./warn-of-secret.ts";

const help = `
Examples:
  octopii certs revoke ada.pem
  octopii certs revoke --serial 5F3A09C2D4E1B7788A6C0D9E2F413B55

A revocation is permanent, and needs a certificate with the admin role. The
cluster rejects one for the caller's own certificate, or one that would leave it
without a quorum. "octopii certs show" and the audit log print serial numbers.
A serial number from Octopii has a checksum. For one without it, from another CA
or an older release, --listed-in must name a log that has the same number.

A revocation does not exclude anyone who has the cluster's secret.

Exit codes: 0 success; 1 rejected, no quorum, or unknown outcome; 2 invalid
input.`;

interface RevokeOptions {
  readonly serial?: string;
  readonly listedIn?: string;
}

/** Adds `revoke` and `revoked` to `octopii certs`. */
export function addRevokeCommands(certs: Command): void {
  addClusterOptions(certs.command("revoke"))
    .description("Revoke a certificate on all nodes, and close its connections")
    .argument("[file]", "the certificate, as a PEM file")
    .option("--serial <hex>", "the serial number, if the file is not available")
    .option("--listed-in <file>", "with --serial, a log that has that number", parsePath)
    .addHelpText("after", help)
    .action(toAction(revoke));
  addClusterOptions(certs.command("revoked"))
    .description("List the serial numbers of the revoked certificates")
    .action(toActionWith(withCluster, listRevoked));
}

async function revoke(
  invocation: Invocation,
  file: string | undefined,
  options: RevokeOptions,
): Promise<void> {
  const { serialNumber, cluster, holder } = await identify(file, options);
  await withCluster(invocation, async ({ client, config, timeoutMs, io }) => {
    if (cluster !== null && cluster !== config.cluster)
      throw usageError(`${file} is for cluster ${cluster}, not ${config.cluster}`);
    // `identify` has read the number from a certificate, or has checked it.
    await runChange(
      (limits) => client.revokeCertificate(serialNumber, { ...limits, skipChecksum: true }),
      {
        what: `certificate ${serialNumber} was revoked`,
        check: "octopii certs revoked",
        timeoutMs,
      },
    );
    warnOfSecret({ config, io });
    const text =
      holder === null
        ? `Serial number ${serialNumber} was revoked.`
        : `Certificate ${serialNumber} of ${holder} was revoked.`;
    printResult(invocation, { revoked: serialNumber }, text);
  });
}

async function listRevoked(call: ClusterCall): Promise<void> {
  const all = await runRead((limits) => call.client.listRevokedCertificates(limits), call);
  printResult(call, all, all.join("\n") || undefined);
}

/** The certificate to revoke. `cluster` and `holder` are null if only its number is known. */
interface Target {
  readonly serialNumber: string;
  readonly cluster: string | null;
  readonly holder: string | null;
}

async function identify(file: string | undefined, options: RevokeOptions): Promise<Target> {
  const { serial: serialNumber, listedIn } = options;
  if (file === undefined && serialNumber !== undefined) {
    await validateSerialNumber(serialNumber, listedIn);
    return { serialNumber, cluster: null, holder: null };
  }
  if (file === undefined || serialNumber !== undefined)
    throw usageError("pass either a certificate file or --serial");
  const pem = readIfExists(file);
  if (pem === null)
    throw usageError(`${file} does not exist. To revoke by serial number, use --serial`);
  const info = pem.includes("BEGIN CERTIFICATE") ? readCertificate(pem) : null;
  if (info?.kind !== "node" && info?.kind !== "client")
    throw usageError(`${file} is not a node or client certificate`);
  return { ...info, holder: info.kind === "node" ? `node ${info.nodeId}` : `client ${info.name}` };
}

/** The cluster accepts any number, so a mistyped one would leave the certificate valid. */
async function validateSerialNumber(text: string, log: string | undefined): Promise<void> {
  if (!/^-?[0-9a-f]{2}(:?[0-9a-f]{2})*$/i.test(text))
    throw usageError(`--serial must be pairs of hexadecimal digits, not ${text}`);
  const digits = text.replaceAll(":", "").toUpperCase();
  if (log === undefined) {
    if (hasSerialChecksum(digits)) return;
    throw inputError(
      `The checksum of ${text} does not match, so nothing was revoked. Correct the number. If it is from another CA or an older release, pass the audit log or the CA's index to --listed-in.`,
    );
  }
  // A part of a longer number must not match.
  const pattern = new RegExp(
    `(?<![\\w-]|\\b[0-9a-f]{2}:)${digits.replace(/\w\w\B/g, "$&:?")}(?!:?\\w)`,
    "i",
  );
  try {
    for await (const line of createInterface(createReadStream(log))) if (pattern.test(line)) return;
  } catch (cause) {
    const message = `Cannot read the log, so nothing was revoked: ${describeFileError(cause, log)}. Correct --listed-in.`;
    throw inputError(message, { cause });
  }
  throw inputError(`${log} does not list ${text}, so nothing was revoked. Correct the number.`);
}
