import { existsSync, linkSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { afterAll, beforeEach, describe, expect, it } from "vitest";
import { createTcpTransport } from "../src/index.ts";
import { createCluster, getNodeOptions } from "./support.ts";

const directory = mkdtempSync(`${tmpdir()}/octopii-`);
const transport = createTcpTransport(await getNodeOptions(await createCluster(), 1));
const listen = (address: string) => transport.listen({ address, onConnection: () => undefined });
const failure = (code: string, text: string) => ({
  code: `OCTOPII_TRANSPORT_${code}`,
  message: expect.stringContaining(text),
});

afterAll(async () => {
  await transport.close();
  rmSync(directory, { recursive: true });
});

describe("a socket path", () => {
  beforeEach(({ skip }) => skip(process.platform === "win32", "Windows uses a named pipe."));

  it("authenticates peers, is not taken from a live listener, and is removed on close", async () => {
    const path = `${directory}/live:1`;
    const listener = await listen(path);
    expect(listener.address).toBe(path);
    await expect(listen(path)).rejects.toMatchObject(failure("ADDRESS_IN_USE", path));
    expect((await transport.connect(path)).peer.nodeId).toBe(1);
    await listener.close();
    expect(existsSync(path)).toBe(false);
    await expect(transport.connect(path)).rejects.toMatchObject(failure("CONNECT_REFUSED", path));
  });

  it("replaces a stale socket, but no other file", async () => {
    const [first, stale, file] = [`${directory}/a`, `${directory}/b`, `${directory}/c`];
    const listener = await listen(first);
    linkSync(first, stale);
    await listener.close();
    await expect(transport.connect(stale)).rejects.toMatchObject(failure("CONNECT_REFUSED", stale));
    await listen(stale);
    await transport.connect(stale);
    writeFileSync(file, "kept");
    await expect(listen(file)).rejects.toMatchObject(failure("ADDRESS_IN_USE", "a file"));
    expect(readFileSync(file, "utf8")).toBe("kept");
  });

  it("is rejected if it is too long or its directory is missing", async () => {
    const long = `${directory}/${"é".repeat(50)}`;
    const tooLong = failure("INVALID_CONFIGURATION", "the limit is 103");
    await expect(listen(long)).rejects.toMatchObject(tooLong);
    await expect(transport.connect(long)).rejects.toMatchObject(tooLong);
    await expect(listen(`${directory}/missing/a`)).rejects.toMatchObject(
      failure("INVALID_CONFIGURATION", "directory exists"),
    );
  });
});
