import { randomBytes, scrypt } from "node:crypto";

/** One of OWASP's settings for scrypt. It needs 32 MiB. */
const cost = { N: 2 ** 15, r: 8, p: 3, maxmem: 2 ** 26 };

export const createToken = () => randomBytes(32).toString("base64url");

export function hashPassword(password: string, salt: string): Promise<string> {
  return new Promise((resolve, reject) =>
    scrypt(password.normalize(), salt, 32, cost, (error, key) => {
      if (error) reject(error);
      else resolve(key.toString("base64url"));
    }),
  );
}
