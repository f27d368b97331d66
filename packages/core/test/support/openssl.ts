import { execFileSync, spawnSync } from "node:child_process";
import { generateKeyPairSync, type KeyObject } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";

/** Whether OpenSSL 3 or newer is installed. Older versions and LibreSSL lack `req -CA`. */
export const hasOpenssl: boolean = /^OpenSSL [3-9]/.test(
  String(spawnSync("openssl", ["version"]).stdout),
);

/** A certificate and its key, as PEM text. */
export interface Issued {
  readonly certificate: string;
  readonly privateKey: string;
}

export interface IssueOptions {
  /** `rsa:BITS`, `ed25519`, `ed448` or the name of a curve. Default: `P-256`. */
  readonly key?: string;
  readonly subject?: string;
  /** Override the extensions of a node certificate. An empty value removes the extension. */
  readonly extensions?: Readonly<Record<string, string>>;
  /** More arguments for `openssl req`, such as the digest. */
  readonly signing?: readonly string[];
}

const nodeExtensions = {
  extendedKeyUsage: "serverAuth,clientAuth",
  subjectAltName: "DNS:node.octopii.internal,URI:octopii://reef/node/1",
};

/** RSA keys are slow to generate, so certificates share one of each size. */
const rsaKeys = new Map<string, KeyObject>();

function generateKey(type: string): KeyObject {
  if (type === "ed25519") return generateKeyPairSync(type).privateKey;
  if (type === "ed448") return generateKeyPairSync(type).privateKey;
  if (!type.startsWith("rsa:")) return generateKeyPairSync("ec", { namedCurve: type }).privateKey;
  const modulusLength = Number(type.slice("rsa:".length));
  const key = rsaKeys.get(type) ?? generateKeyPairSync("rsa", { modulusLength }).privateKey;
  rsaKeys.set(type, key);
  return key;
}

/** Issues a certificate with `openssl req`, which signs it with `issuer` or else its own key. */
export function issueWithOpenssl(
  directory: string,
  issuer: Issued | null,
  { key = "P-256", subject = "/CN=n1", extensions, signing = [] }: IssueOptions,
): Issued {
  const write = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text);
    return name;
  };
  const privateKey = generateKey(key).export({ type: "pkcs8", format: "pem" }).toString();
  const lines = Object.entries({ ...nodeExtensions, ...extensions })
    .filter(([, value]) => value !== "")
    .map(([name, value]) => `${name}=${value}`);
  const config = [
    "[req]",
    "distinguished_name=dn",
    "x509_extensions=ext",
    "[dn]",
    "[ext]",
    ...lines,
  ];
  const args = ["req", "-x509", "-days", "90", "-utf8", "-subj", subject, ...signing];
  args.push("-config", write("config", config.join("\n")), "-key", write("key", privateKey));
  if (issuer !== null)
    args.push("-CA", write("ca", issuer.certificate), "-CAkey", write("ca-key", issuer.privateKey));
  const options = { cwd: directory, encoding: "utf8", stdio: "pipe" } as const;
  return { certificate: execFileSync("openssl", args, options), privateKey };
}
