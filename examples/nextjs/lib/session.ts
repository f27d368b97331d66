import { createHash } from "node:crypto";
import { cookies } from "next/headers";
import { sessionMs } from "./notebook";
import { createToken, hashPassword } from "./password";
import { store } from "./store";

const cookieName = "session";

/** The store holds only the hash of a cookie, so a leaked backup opens no session. */
const hashToken = (token: string) => createHash("sha256").update(token).digest("base64url");

/** Returns the key of the request's session. The store's handlers check that it exists. */
export async function getSession(): Promise<string> {
  const cookieStore = await cookies();
  const token = cookieStore.get(cookieName)?.value ?? "";
  return hashToken(token);
}

export async function signIn(user: string, password: string): Promise<void> {
  const storedSalt = await store.commands.startSignIn(user);
  const salt = storedSalt ?? createToken();
  const hash = await hashPassword(password, salt);
  const token = createToken();
  await store.commands.finishSignIn({ user, password: { salt, hash }, session: hashToken(token) });
  const cookieStore = await cookies();
  cookieStore.set(cookieName, token, {
    httpOnly: true,
    sameSite: "lax",
    secure: process.env.NODE_ENV === "production",
    maxAge: sessionMs / 1000,
  });
}

export async function signOut(): Promise<void> {
  await store.commands.signOut(await getSession());
  const cookieStore = await cookies();
  cookieStore.delete(cookieName);
}
