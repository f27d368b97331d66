import { createPrivateKey } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { identifyForCluster } from "@octopii/certificates";
import type { Identify, TlsCredentials, Transport } from "@octopii/interfaces";
import { systemClock } from "@octopii/system";
import { createQuicTransport } from "@octopii/transport-quic";
import { createTcpTransport } from "@octopii/transport-tcp";
import { afterAll, beforeEach, describe, expect, it } from "vitest";
import { findCredentialProblems } from "../../src/network/certificates/credentials.ts";
import { resolveNodeOptions } from "../../src/options/resolve-options.ts";
import {
  hasOpenssl,
  type Issued,
  type IssueOptions,
  issueWithOpenssl,
} from "../support/openssl.ts";

if (!hasOpenssl) console.warn("Skipping the certificate matrix: OpenSSL 3 is not installed.");

const directory = mkdtempSync(join(tmpdir(), "octopii-matrix-"));
afterAll(() => rmSync(directory, { recursive: true }));

const issue = (issuer: Issued | null, options: IssueOptions = {}) =>
  issueWithOpenssl(directory, issuer, options);

function createCa(name: string, issuer: Issued | null, options: IssueOptions = {}): Issued {
  const extensions = {
    basicConstraints: "critical,CA:TRUE",
    keyUsage: "critical,keyCertSign",
    extendedKeyUsage: "",
    subjectAltName: "",
    ...options.extensions,
  };
  return issue(issuer, { ...options, subject: `/O=Acme/CN=${name}`, extensions });
}

let base: { readonly root: Issued; readonly peer: Issued } | undefined;
/** The default root, and a plain certificate for the other end of each connection. */
function getBase() {
  if (base !== undefined) return base;
  const root = createCa("root", null);
  base = { root, peer: issue(root) };
  return base;
}

const concat = (...chain: Issued[]) => chain.map(({ certificate }) => certificate).join("");

function createCredentials(chain: [Issued, ...Issued[]], ...anchors: Issued[]): TlsCredentials {
  const authorities = concat(getBase().root, ...anchors);
  return { certificate: concat(...chain), privateKey: chain[0].privateKey, authorities };
}

type Row = () => TlsCredentials;

const leaf =
  (options: IssueOptions = {}): Row =>
  () =>
    createCredentials([issue(getBase().root, options)]);
const named = (names: string, subject = "/CN=n1") =>
  leaf({ subject, extensions: { subjectAltName: names } });
const underRoot =
  (rootOptions: IssueOptions, options: IssueOptions = {}): Row =>
  () => {
    const root = createCa("other root", null, rootOptions);
    return createCredentials([issue(root, options)], root);
  };
const underIntermediate =
  (options: IssueOptions): Row =>
  () => {
    const intermediate = createCa("intermediate", getBase().root, options);
    return createCredentials([issue(intermediate), intermediate]);
  };

let longChain: readonly [Issued, Issued, Issued, Issued] | undefined;
function createLongChain() {
  const root = createCa("other root", null);
  const upper = createCa("upper", root);
  const lower = createCa("lower", upper);
  return [issue(lower), lower, upper, root] as const;
}

/** Passes a leaf, its issuer, the intermediate above that and their root to `arrange`. */
const chained =
  (arrange: (own: Issued, lower: Issued, upper: Issued, root: Issued) => TlsCredentials): Row =>
  () => {
    longChain ??= createLongChain();
    return arrange(...longChain);
  };

const edited =
  (edit: (pem: string) => string): Row =>
  () => {
    const unedited = chained((own, lower, upper, root) =>
      createCredentials([own, lower, upper], root),
    )();
    const { certificate, privateKey, authorities } = unedited;
    return {
      certificate: edit(certificate),
      privateKey: edit(privateKey),
      authorities: edit(authorities),
    };
  };
const withKeyFormat =
  (key: string, type: "sec1" | "pkcs1", prefix = ""): Row =>
  () => {
    const credentials = leaf({ key })();
    const pem = createPrivateKey(credentials.privateKey).export({ type, format: "pem" });
    return { ...credentials, privateKey: prefix + pem.toString() };
  };

const uri = "URI:octopii://reef/node/1";
const rsa = { key: "rsa:2048" };
const pss = (digest: string, salt: string) => ({
  signing: [digest, "-sigopt", "rsa_padding_mode:pss", "-sigopt", `rsa_pss_saltlen:${salt}`],
});

const valid: Record<string, Row> = {
  "a P-384 key": leaf({ key: "P-384" }),
  "a P-521 key": leaf({ key: "P-521" }),
  "an Ed25519 key": leaf({ key: "ed25519" }),
  "an RSA key": leaf(rsa),
  "an Ed25519 root": underRoot({ key: "ed25519" }),
  "a P-521 root with SHA-512": underRoot({ key: "P-521" }, { signing: ["-sha512"] }),
  "an RSA root with SHA-384": underRoot(rsa, { signing: ["-sha384"] }),
  "an RSA-PSS signature": underRoot(rsa, pss("-sha256", "digest")),
  "a root that signed itself with SHA-1": underRoot({ ...rsa, signing: ["-sha1"] }),
  "an organization before the common name": leaf({ subject: "/C=DE/O=Müller, Inc./CN=n1" }),
  "an organization after the common name": leaf({ subject: "/CN=n1/O=Acme" }),
  "a common name with spaces": leaf({ subject: "/CN=Node 1" }),
  "an empty subject": named(`critical,DNS:node.octopii.internal,${uri}`, "/"),
  "many kinds of name": named(`IP:10.0.0.1,email:a@b.c,DNS:a.b,DNS:NODE.octopii.internal,${uri}`),
  "a wildcard name": named(`DNS:*.octopii.internal,${uri}`),
  "a key usage for signing": leaf({ extensions: { keyUsage: "critical,digitalSignature" } }),
  "two intermediates": chained((own, lower, upper, root) =>
    createCredentials([own, lower, upper], root),
  ),
  "an unordered chain with its root": chained((own, lower, upper, root) =>
    createCredentials([own, root, upper, lower], root),
  ),
  "intermediates only in authorities": chained((own, ...rest) => createCredentials([own], ...rest)),
  "CRLF line endings": edited((pem) => pem.replaceAll("\n", "\r\n")),
  "byte order marks": edited((pem) => pem.replaceAll("-----BEGIN", "\uFEFF-----BEGIN")),
  "files joined without a final newline": edited((pem) => pem.replace(/(END [A-Z ]+-+)\n/g, "$1")),
  "indentation and trailing spaces": edited((pem) => pem.replace(/^.+$/gm, "  $& ")),
  "spaces in place of newlines": edited((pem) => pem.replaceAll("\n", " ")),
  "escaped newlines": edited((pem) => pem.replaceAll("\n", "\\n")),
  "text between blocks": edited((pem) =>
    pem.replaceAll("-----BEGIN", "Bag Attributes\n  id: 1\n$&"),
  ),
  "a repeated authority": () => createCredentials([getBase().peer], getBase().root),
  "a PKCS #1 key": withKeyFormat(rsa.key, "pkcs1"),
  "a SEC 1 key after its parameters": withKeyFormat(
    "P-256",
    "sec1",
    "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n",
  ),
  "the key and the certificate in one file": () => {
    const credentials = leaf()();
    const both = credentials.privateKey + credentials.certificate;
    return { ...credentials, certificate: both, privateKey: both };
  },
};

/** Certificates that a transport refuses to load, with the reason that it gives. */
const unsupported: Record<string, readonly [Row, RegExp]> = {
  "a 1024-bit RSA key": [leaf({ key: "rsa:1024" }), /1024-bit RSA key/],
  "a P-224 key": [leaf({ key: "P-224" }), /secp224r1 key/],
  "a secp256k1 key": [leaf({ key: "secp256k1" }), /secp256k1 key/],
  "an Ed448 key": [leaf({ key: "ed448" }), /ed448 key/],
  "a SHA-1 signature": [leaf({ signing: ["-sha1"] }), /signature algorithm/],
  "an MD5 signature": [underRoot(rsa, { signing: ["-md5"] }), /signature algorithm/],
  "an RSA-PSS signature with SHA-1": [
    underRoot(rsa, pss("-sha1", "digest")),
    /signature algorithm/,
  ],
  "an RSA-PSS signature with a long salt": [underRoot(rsa, pss("-sha256", "max")), /salt/],
  "a weak intermediate key": [underIntermediate({ key: "rsa:1024" }), /1024-bit RSA key/],
  "a SHA-1 intermediate": [underIntermediate({ signing: ["-sha1"] }), /signature algorithm/],
  "a key usage without signing": [
    leaf({ ...rsa, extensions: { keyUsage: "keyEncipherment" } }),
    /digitalSignature/,
  ],
};

const untrusted: Record<string, Row> = {
  "an unknown root": chained((own, ...rest) => createCredentials([own, ...rest])),
  "a missing intermediate": chained((own, lower, _upper, root) =>
    createCredentials([own, lower], root),
  ),
  "an issuer that is not a CA": underIntermediate({ extensions: { basicConstraints: "CA:FALSE" } }),
  "a violated name constraint": underIntermediate({
    extensions: { nameConstraints: "critical,permitted;DNS:example.org" },
  }),
  "an unknown critical extension": leaf({ extensions: { "1.2.3.4": "critical,ASN1:NULL" } }),
  "an extended key usage for email": leaf({ extensions: { extendedKeyUsage: "emailProtection" } }),
};

const misnamed: Record<string, Row> = {
  "only in the common name, beside a URI": named(uri, "/CN=node.octopii.internal"),
  "only in the common name": named("", "/CN=node.octopii.internal"),
  "matched by a partial wildcard": named(`DNS:no*.octopii.internal,${uri}`),
  "two labels below a wildcard": named(`DNS:*.internal,${uri}`),
};

const acceptAny: Identify = () => ({
  accepted: true,
  peer: { name: "any", cluster: null, nodeId: null },
});

const transports = { quic: createQuicTransport, tcp: createTcpTransport };
const timeouts = { connectTimeoutMs: 30_000, handshakeTimeoutMs: 30_000 };

/** Makes `transport` present credentials without validating them, as another program could. */
function skipValidation(transport: Transport): void {
  const loadCredentials = (own: TlsCredentials, load: (own: TlsCredentials) => unknown) =>
    load(own);
  Object.assign(transport, { loadCredentials });
}

/** Returns "connected", or the code and the message of the error. */
async function connect(listener: Transport, dialer: Transport): Promise<string> {
  try {
    const { address } = await listener.listen({
      address: "127.0.0.1:0",
      onConnection: () => undefined,
    });
    await dialer.connect(address);
    return "connected";
  } catch (error) {
    return `${(error as { code?: string }).code}: ${(error as Error).message}`;
  } finally {
    await Promise.all([dialer.close(), listener.close()]);
  }
}

/** Connects `own` with a plain peer on each transport, as the listener and then as the dialer. */
async function expectOutcomes(
  own: TlsCredentials,
  expected: readonly RegExp[],
  identify: Identify = acceptAny,
  prepare?: (transport: Transport) => void,
): Promise<void> {
  const peer = { ...getBase().peer, authorities: own.authorities };
  for (const [name, create] of Object.entries(transports))
    for (const [i, outcome] of expected.entries()) {
      const a = create({ credentials: own, identify, ...timeouts });
      const b = create({ credentials: peer, identify, ...timeouts });
      prepare?.(a);
      const actual = await (i === 0 ? connect(a, b) : connect(b, a));
      expect.soft(actual, `${name}, ${i === 0 ? "listening" : "dialing"}`).toMatch(outcome);
    }
}

const connected = /^connected$/;
const rejected = /_PEER_REJECTED: /;

describe("QUIC and TCP", () => {
  beforeEach(({ skip }) => skip(!hasOpenssl, "OpenSSL 3 is not installed."));

  it.each(Object.entries(valid))("accept credentials with %s", async (_name, create) => {
    const credentials = create();
    await expectOutcomes(
      credentials,
      [connected, connected],
      identifyForCluster({ cluster: "reef" }),
    );
    expect(findCredentialProblems(credentials, "reef", 1, systemClock)).toEqual([]);
  });

  it.each(Object.entries(unsupported))("refuse to load %s", async (_name, [create, reason]) => {
    await expectOutcomes(create(), [new RegExp(`_INVALID_CONFIGURATION: .*${reason.source}`)]);
  });

  // The TLS libraries cannot complete a handshake with the other keys.
  const presentable = Object.entries(unsupported).filter(([name]) => !/224|256k1|448/.test(name));
  it.each(presentable)("reject a peer with %s", async (_name, [create]) => {
    // OpenSSL does not even present a certificate with a weak digest, nor, since Node.js 24, one
    // with a short key.
    const failed =
      /_PEER_REJECTED: |_HANDSHAKE_FAILED: |^ERR_SSL_(CA_MD_TOO_WEAK|(EE|CA)_KEY_TOO_SMALL): /;
    await expectOutcomes(create(), [failed, failed], acceptAny, skipValidation);
  });

  it.each([1, 2])("refuse intermediate %i as a trust anchor, and ask for the root", async (n) => {
    const create = chained((own, lower, upper) =>
      createCredentials([own, lower], n === 1 ? lower : upper),
    );
    await expectOutcomes(create(), [/_INVALID_CONFIGURATION: .*add its self-signed root/]);
  });

  it("refuse an intermediate without its root even if only peers depend on it", async () => {
    const create = chained((_own, lower) => createCredentials([getBase().peer], lower));
    await expectOutcomes(create(), [
      /_INVALID_CONFIGURATION: .*CN=lower.*add its self-signed root/,
    ]);
  });

  it.each(Object.values(transports))("explain that a Buffer is not PEM text", async (create) => {
    const credentials = createCredentials([getBase().peer]);
    const authorities = Buffer.from(credentials.authorities) as never;
    const transport = create({ credentials, identify: acceptAny });
    await expect(transport.replaceCredentials({ ...credentials, authorities })).rejects.toThrow(
      /authorities must be a string.*utf8/,
    );
    await transport.close();
  });

  it("refuse to trust a weak root", async () => {
    const credentials = createCredentials(
      [getBase().peer],
      createCa("old", null, { key: "rsa:1024" }),
    );
    await expectOutcomes(credentials, [
      /_INVALID_CONFIGURATION: credentials.authorities.*1024-bit/,
    ]);
  });

  it.each(Object.entries(untrusted))("reject a peer with %s", async (_name, create) => {
    await expectOutcomes(create(), [rejected, rejected]);
  });

  it.each(Object.entries(misnamed))("reject a server whose name is %s", async (_name, create) => {
    await expectOutcomes(create(), [rejected]);
  });
});

it("names a node's credentials that are Buffers, at startup and on rotation", () => {
  const credentials = { certificate: "a", privateKey: "b", authorities: Buffer.from("c") as never };
  const problem = /credentials.authorities must be a string.*utf8/;
  const members = [{ id: 1, address: "127.0.0.1:1" }];
  const options = { cluster: "reef", id: 1, directory, members, credentials };
  expect(() => resolveNodeOptions(options, false)).toThrow(problem);
  expect(findCredentialProblems(credentials, "reef", 1, systemClock).join()).toMatch(problem);
});
