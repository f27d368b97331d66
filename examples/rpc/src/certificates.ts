/**
 * Creates a certificate authority, a server certificate and a client certificate in
 * `certificates/`.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";

const cluster = "greetings";
const write = (file: string, pem: string) =>
  writeFileSync(`certificates/${file}`, pem, { mode: 0o600 });

mkdirSync("certificates", { recursive: true });
const authority = await createAuthority({ cluster });
write("authority.pem", authority.certificate);
const issued = {
  server: await issueNodeCertificate(authority, { cluster, nodeId: 1, name: "greeter" }),
  client: await issueClientCertificate(authority, { cluster, name: "visitor" }),
};
for (const [name, { certificate, privateKey }] of Object.entries(issued)) {
  write(`${name}.pem`, certificate);
  write(`${name}.key`, privateKey);
}
console.log("Created an authority and server and client certificates in certificates/");
