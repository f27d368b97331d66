import { MemoryDestination } from "@octopii/test-helpers/memory-destination";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { expect, it, vi } from "vitest";
import { withEncryption } from "../src/io/encryption.ts";

it("names the package to install for an encrypted backup", async () => {
  const publicKey = await identityToRecipient(await generateIdentity());
  vi.doMock("age-encryption", () => Promise.reject(new Error("not found")));
  await expect(withEncryption(new MemoryDestination(), { publicKey })).rejects.toThrow(
    "npm install age-encryption",
  );
});
