import { execFileSync } from "node:child_process";

/**
 * Writes `tls.crt` and `tls.key` for 127.0.0.1, with the key type of Octopii's certificates. The
 * certificate is also its own authority.
 */
export function writeSelfSignedCertificate(directory: string): void {
  const key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.key";
  const certificate = "-subj /CN=bench -addext subjectAltName=IP:127.0.0.1 -days 2 -out tls.crt";
  execFileSync("openssl", `req -x509 ${key} ${certificate}`.split(" "), {
    cwd: directory,
    stdio: "pipe",
  });
}
