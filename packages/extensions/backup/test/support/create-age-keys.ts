import { generateIdentity, identityToRecipient } from "age-encryption";

export async function createAgeKeys() {
  const privateKey = await generateIdentity();
  return { privateKey, publicKey: await identityToRecipient(privateKey) };
}
