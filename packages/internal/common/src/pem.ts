const blockPattern = /-----BEGIN ([A-Z0-9 ]+)-----([\s\S]*?)-----END \1-----/g;

/**
 * Returns the PEM blocks whose label matches `label`, in the strict format of RFC 7468 §3. TLS
 * libraries differ in what they tolerate, so this drops the text between blocks, byte order marks,
 * indentation and the escaped newlines of environment variables.
 */
function findPemBlocks(text: string, label: RegExp): string[] {
  return [...text.matchAll(blockPattern)]
    .filter(([, name = ""]) => label.test(name))
    .map(([, name, body = ""]) => {
      const lines = body.replace(/\s|\\[nr]/g, "").replace(/.{1,64}/g, "$&\n");
      return `-----BEGIN ${name}-----\n${lines}-----END ${name}-----\n`;
    });
}

/** Returns the certificates in a PEM file, as {@link findPemBlocks} does. */
export function findPemCertificates(text: string): string[] {
  return findPemBlocks(text, /^CERTIFICATE$/);
}

/** Returns the first private key in a PEM file, or an empty string if there is none. */
export function findPemPrivateKey(text: string): string {
  return findPemBlocks(text, /PRIVATE KEY$/)[0] ?? "";
}
