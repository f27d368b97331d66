import { describe, expect, it, type TestContext } from "vitest";
import type { BackupDestination } from "../../src/index.ts";

export async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

/** Tests what every destination must do. `open` returns a new, empty one. */
export function describeDestinationContract(
  open: (test: TestContext) => Promise<BackupDestination>,
): void {
  const readHead = async (destination: BackupDestination) => {
    const head = await destination.getHead();
    return head && { text: Buffer.from(head.bytes).toString(), version: head.version };
  };

  describe("the contract of a destination", () => {
    it("puts, gets and deletes objects", async (test) => {
      const destination = await open(test);
      const large = Buffer.alloc(9 * 2 ** 20, "octopii").subarray(1);
      await destination.put("1/parts/large", large);
      await destination.put("1/parts/empty", new Uint8Array(0));
      expect(large.equals((await destination.get("1/parts/large")) as Uint8Array)).toBe(true);
      expect(await destination.get("1/parts/empty")).toHaveLength(0);
      for (let round = 0; round < 2; round++) await destination.delete("1/parts/large");
      expect(await destination.get("1/parts/large")).toBeNull();
    });

    it("lists one folder in order, and the folders of the root", async (test) => {
      const destination = await open(test);
      const list = (folder: string, after?: string) => collect(destination.list(folder, after));
      expect(await list("")).toEqual([]);
      for (const name of ["log/c", "log/a", "log/b", "logs/other", "a"])
        await destination.put(name, Buffer.of(1));
      expect(await list("")).toEqual(["a", "log/", "logs/"]);
      expect(await list("", "log/")).toEqual(["logs/"]);
      expect(await list("log")).toEqual(["a", "b", "c"]);
      expect(await list("log", "a")).toEqual(["b", "c"]);
    });

    it("puts the head only if it is absent or unchanged", async (test) => {
      const destination = await open(test);
      const put = (text: string, version: string | null) =>
        destination.putHead(Buffer.from(text), version);
      expect(await put("unknown version", '"0"')).toBeNull();
      expect(await readHead(destination)).toBeNull();
      const stale: (string | null)[] = [];
      let version: string | null = null;
      for (const text of ["first", "second", "third", "fourth"]) {
        stale.push(version);
        version = await put(text, version);
        for (const old of stale) expect(await put("stale", old)).toBeNull();
        expect(await readHead(destination)).toEqual({ text, version });
      }
    });

    it("lets one of several concurrent writers replace the head", async (test) => {
      const destination = await open(test);
      let version: string | null = null;
      for (const round of [1, 2, 3]) {
        const texts = [1, 2, 3, 4].map((writer) => `${round}.${writer}`);
        const results: (string | null)[] = await Promise.all(
          texts.map((text) => destination.putHead(Buffer.from(text), version)),
        );
        expect(results.filter((result) => result !== null)).toHaveLength(1);
        version = results.find((result) => result !== null) ?? null;
        expect(await readHead(destination)).toEqual({
          text: texts[results.indexOf(version)],
          version,
        });
      }
    });
  });
}
