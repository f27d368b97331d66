import { createHash, randomBytes, scrypt, timingSafeEqual } from "node:crypto";
import { StoreRejection } from "@octopii/store";

export const createToken = () => randomBytes(32).toString("base64url");
export const hashToken = (token: string) => createHash("sha256").update(token).digest("base64url");

/** One of OWASP's settings for scrypt. It needs 32 MiB. */
const cost = { N: 2 ** 15, r: 8, p: 3, maxmem: 2 ** 26 };
let previous: Promise<unknown> = Promise.resolve();
let waiting = 0;

/** Derives one key at a time, because scrypt shares a thread pool with the node's snapshots. */
function deriveKey(password: string, salt: string): Promise<Buffer> {
  // Without a limit, a burst of sign-ups would block every login long after it has ended.
  if (waiting === 8) throw new StoreRejection("RATE_LIMITED", { retryAfterMs: 3_000 });
  waiting++;
  const derive = () =>
    new Promise<Buffer>((resolve, reject) =>
      scrypt(password.normalize(), salt, 32, cost, (error, key) =>
        error ? reject(error) : resolve(key),
      ),
    );
  const key = previous.then(derive, derive).finally(() => {
    waiting--;
  });
  previous = key;
  return key;
}

export async function hashPassword(password: string): Promise<string> {
  const salt = createToken();
  const key = await deriveKey(password, salt);
  return `${salt}:${key.toString("base64url")}`;
}

/** Takes equally long without a hash, so that its duration does not reveal who has an account. */
export async function verifyPassword(password: string, hash = ""): Promise<boolean> {
  const [salt = "", stored = ""] = hash.split(":");
  const expected = Buffer.from(stored, "base64url");
  const key = await deriveKey(password, salt);
  return expected.length === key.length && timingSafeEqual(expected, key);
}
