import { readCertificate } from "@octopii/certificates";
import type { Command } from "commander";
import { addClusterOptions, withCluster } from "../cluster-command.js";
import { type Io, usageError } from "../command.js";
import { readIfExists } from "../dev/files.js";
import { defaultTimeoutMs, runChange, runRead } from "../requests.js";

const help = `
Examples:
  octopii certs revoke ada.pem
  octopii certs revoke 5F3A09C2D4E1B7788A6C0D9E2F413B55

A revocation is permanent, and needs a certificate with the admin role. The
cluster rejects one for the caller's own certificate, or one that would leave it
without a quorum. "octopii certs show" and the audit log print serial numbers.

Exit codes: 0 success; 1 rejected, no quorum, or unknown outcome; 2 invalid
input.`;

/** Adds `revoke` and `revoked` to `octopii certs`. */
export function addRevokeCommands(certs: Command, io: Io): void {
  const revoke = addClusterOptions(certs.command("revoke"), defaultTimeoutMs)
    .description("Revoke a certificate on all nodes, and close its connections")
    .argument("<certificate>", "a PEM file, or a hexadecimal serial number")
    .addHelpText("after", help);
  revoke.action((certificate: string) => {
    const { serialNumber, cluster } = identify(certificate);
    return withCluster(revoke, io, async ({ client, config, timeoutMs, json }) => {
      if (cluster !== null && cluster !== config.cluster)
        throw usageError(`${certificate} is for cluster ${cluster}, not ${config.cluster}`);
      await runChange((limit) => client.revokeCertificate(serialNumber, { timeoutMs: limit }), {
        what: `certificate ${serialNumber} was revoked`,
        check: "octopii certs revoked",
        timeoutMs,
      });
      const text = `Certificate ${serialNumber} was revoked.`;
      io.stdout.write(`${json ? JSON.stringify({ revoked: serialNumber }) : text}\n`);
    });
  });
  const list = addClusterOptions(certs.command("revoked"), defaultTimeoutMs);
  list.description("List the serial numbers of the revoked certificates").action(() =>
    withCluster(list, io, async ({ client, timeoutMs, json }) => {
      const fetch = (limit: number) => client.listRevokedCertificates({ timeoutMs: limit });
      const all = await runRead(fetch, { timeoutMs });
      io.stdout.write(json ? `${JSON.stringify(all)}\n` : all.map((one) => `${one}\n`).join(""));
    }),
  );
}

function identify(argument: string): { serialNumber: string; cluster: string | null } {
  const pem = readIfExists(argument);
  if (pem === null) {
    // A client's name, such as "ada", can be valid hexadecimal.
    if (
      /^[0-9a-f:]+$/i.test(argument) &&
      /\d/.test(argument) &&
      argument.replaceAll(":", "").length % 2 === 0
    )
      return { serialNumber: argument, cluster: null };
    throw usageError(`${argument} is neither a file nor a hexadecimal serial number`);
  }
  const info = pem.includes("BEGIN CERTIFICATE") ? readCertificate(pem) : null;
  if (info?.kind === "node" || info?.kind === "client") return info;
  throw usageError(`${argument} is not a node or client certificate`);
}
