import { inspect } from "node:util";
import { keyValueStore } from "@octopii/core";
import { MemoryDestination } from "@octopii/test-helpers/memory-destination";
import { createCluster } from "@octopii/test-helpers/simulated-cluster";
import { Decrypter, generateIdentity, identityToRecipient } from "age-encryption";
import { describe, expect, it } from "vitest";
import { continuousBackup } from "../src/index.ts";
import { type BackupKeys, withEncryption } from "../src/io/encryption.ts";

const [privateKey, otherKey] = [await generateIdentity(), await generateIdentity()];
const publicKey = await identityToRecipient(privateKey);
const secret = Buffer.from("a secret row");
// An X25519 key that exists only for this test, and `secret` encrypted to it.
const classicKey = "AGE-SECRET-KEY-1A8SS0F2UC7E6WJ48JQDJ4WJ3AV9WD7YNHYFQC78K40V698Y0RL3S4L9QSH";
const oldObject =
  "YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSBxcnE0Zm90NWVpdWNQM3JEVXkrNDlycGhZSkhLUGVqT1hrcXB3" +
  "S09PcXpVClhtWFdqK2lQbHBhczZsOGcwMUZtYTlMdUdtWmJBOW5aa1ppMFVRdU1jTGMKLS0tIGVrcjFobytnUFM0cGJU" +
  "dEtPcHQ0Y29oVHZLN0d2K2p2TkJlZE1EcGl6VlEKYgRZiMYu5feIW+RJtFurTeZG7I4ohw6Ak7Go1wRcqE6tzH5vEREh" +
  "BTujqzo=";

function setUp() {
  const stored = new MemoryDestination();
  const open = (keys: BackupKeys) => withEncryption(stored, keys);
  const read = async (keys: BackupKeys) => Buffer.from((await (await open(keys)).get("a")) ?? []);
  return { stored, open, read };
}

describe("the encryption of a backup", () => {
  it("writes the age format, and lets the event loop run meanwhile", async () => {
    const { stored, open, read } = setUp();
    const writer = await open({ publicKey });
    const large = Buffer.alloc(2 ** 21 + 1, secret);
    let turns = 0;
    let timer = setImmediate(function count() {
      turns++;
      timer = setImmediate(count);
    });
    await writer.put("a", large).finally(() => clearImmediate(timer));
    expect(turns).toBeGreaterThanOrEqual(8);
    const bytes = Buffer.from((await stored.get("a")) ?? []);
    expect(bytes.includes(secret)).toBe(false);
    const decrypter = new Decrypter();
    decrypter.addIdentity(privateKey);
    expect(large.equals(await decrypter.decrypt(bytes))).toBe(true);
    const keyFile = `# created: today\n${otherKey}\n${privateKey}\n`;
    expect(large.equals(await read({ privateKey: keyFile }))).toBe(true);
    await writer.put("empty", new Uint8Array(0));
    expect(await stored.get("empty")).toHaveLength(0);
  });

  it("reads an object that age-encryption 0.3.1 wrote, and still writes to its key", async () => {
    const { stored, open, read } = setUp();
    await stored.put("a", Buffer.from(oldObject, "base64"));
    expect(await read({ privateKey: classicKey })).toEqual(secret);
    await (await open({ publicKey: await identityToRecipient(classicKey) })).put("a", secret);
    expect(await read({ privateKey: `${privateKey}\n${classicKey}` })).toEqual(secret);
  });

  it("rejects a mix of post-quantum and classic public keys before any upload", async () => {
    const mixed = `${publicKey}\n${await identityToRecipient(classicKey)}`;
    await expect(setUp().open({ publicKey: mixed })).rejects.toMatchObject({
      code: "OCTOPII_CORE_CONFIGURATION_INVALID",
      message: expect.stringContaining("can't mix post-quantum and classic"),
    });
  });

  it("reports a missing key, a wrong key and a damaged object", async () => {
    const { stored, open, read } = setUp();
    await (await open({ publicKey })).put("a", secret);
    await expect(read({})).rejects.toThrow("it is encrypted. Set privateKey");
    await expect(read({ privateKey: otherKey })).rejects.toThrow("no identity matched");
    await stored.put("a", ((await stored.get("a")) as Uint8Array).subarray(0, -1));
    await expect(read({ privateKey })).rejects.toThrow("cannot be decrypted");
  });

  it.for(["plain", "age-encryption.org/v1\n", "age-encryption.org/none\n"])(
    "reads the unencrypted object %j with or without a key",
    async (text) => {
      const { open, read } = setUp();
      await (await open({})).put("a", Buffer.from(text));
      for (const keys of [{}, { privateKey }]) expect(String(await read(keys))).toBe(text);
    },
  );

  it("rejects an invalid key without quoting it", async () => {
    const { open } = setUp();
    const invalid = ["", "# none", null as never, `${privateKey}Q`];
    for (const keys of [
      ...[...invalid, privateKey, `${publicKey} x`].map((key) => ({ publicKey: key })),
      ...[...invalid, publicKey].map((key) => ({ privateKey: key })),
    ]) {
      const error = await open(keys).catch((thrown: unknown) => thrown);
      expect(error).toMatchObject({ code: "OCTOPII_CORE_CONFIGURATION_INVALID" });
      expect(inspect(error).toUpperCase()).not.toContain(privateKey.slice(16));
    }
  });

  it("rejects a private key that cannot read what the public key writes", async () => {
    const { open } = setUp();
    await expect(open({ publicKey, privateKey: otherKey })).rejects.toThrow("does not match");
    await open({ publicKey, privateKey: `${otherKey}\n${privateKey}` });
  });

  it("keeps a node with an invalid key from starting", async () => {
    const backup = { destination: new MemoryDestination(), publicKey: null as never };
    const start = async () =>
      createCluster(keyValueStore, {
        dependencies: { continuousBackup },
        options: { backup },
      }).start();
    await expect(start()).rejects.toThrow("backup.publicKey");
  });
});
