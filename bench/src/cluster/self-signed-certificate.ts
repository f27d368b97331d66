import { execFileSync } from "node:child_process";
import { copyFileSync } from "node:fs";
import { join } from "node:path";

/**
 * Writes `tls.crt` and `tls.key` for `ips`, with the key type of Octopii's certificates. The
 * certificate is also its own authority, `ca.crt`.
 */
export function writeSelfSignedCertificate(directory: string, ips: readonly string[]): void {
  const key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.key";
  // The client of NATS expects this name at an IP address.
  const names = ["DNS:localhost", ...ips.map((ip) => `IP:${ip}`)].join(",");
  const certificate = `-subj /CN=bench -addext subjectAltName=${names} -days 2 -out tls.crt`;
  execFileSync("openssl", `req -x509 ${key} ${certificate}`.split(" "), {
    cwd: directory,
    stdio: "pipe",
  });
  copyFileSync(join(directory, "tls.crt"), join(directory, "ca.crt"));
}
