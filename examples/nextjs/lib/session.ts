import { createHash, randomBytes, scrypt } from "node:crypto";
import { cookies } from "next/headers";
import { sessionMs } from "./notebook";
import { store } from "./store";

const cookieName = "session";
/** One of OWASP's settings for scrypt. It needs 32 MiB. */
const cost = { N: 2 ** 15, r: 8, p: 3, maxmem: 2 ** 26 };

const createToken = () => randomBytes(32).toString("base64url");
/** The store holds only the hash of a cookie, so a leaked backup opens no session. */
const hashToken = (token: string) => createHash("sha256").update(token).digest("base64url");

function hashPassword(password: string, salt: string): Promise<string> {
  return new Promise((resolve, reject) =>
    scrypt(password.normalize(), salt, 32, cost, (error, key) =>
      error ? reject(error) : resolve(key.toString("base64url")),
    ),
  );
}

/** Returns the key of the request's session. The store's handlers check that it exists. */
export async function getSession(): Promise<string> {
  return hashToken((await cookies()).get(cookieName)?.value ?? "");
}

export async function signIn(user: string, password: string): Promise<void> {
  const salt = (await store.commands.startSignIn(user)) ?? createToken();
  const hash = await hashPassword(password, salt);
  const token = createToken();
  await store.commands.finishSignIn({ user, password: { salt, hash }, session: hashToken(token) });
  (await cookies()).set(cookieName, token, {
    httpOnly: true,
    sameSite: "lax",
    secure: process.env.NODE_ENV === "production",
    maxAge: sessionMs / 1000,
  });
}

export async function signOut(): Promise<void> {
  await store.commands.signOut(await getSession());
  (await cookies()).delete(cookieName);
}
