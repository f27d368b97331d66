import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createSecret } from "@octopii/certificates";
import { createSlowLink, receiveMessage, slowLinks } from "@octopii/test-helpers/slow-link";
import { it } from "vitest";
import type { BurstReport } from "./slow-link-site.ts";

/** These files need 20 seconds on the link, which is twice their timeout. */
const logged = [...Array.from({ length: 70 }, () => 30_000), 100_000, 100_000, 100_000, 100_000];
/** On a single TCP connection, heartbeats wait behind a fetched file for longer than they may. */
const fetched = [300_000, 300_000, 300_000, 300_000];

it.concurrent.for([
  ["TCP", "tcp", logged],
  ["QUIC and TCP", "auto", [...logged, ...fetched]],
])("puts a burst over a link of 1 Mbit/s, on %s", async ([, transport, sizes], context) => {
  const root = mkdtempSync(join(tmpdir(), "octopii-slow-link-"));
  context.onTestFinished(() => rmSync(root, { recursive: true, force: true, maxRetries: 5 }));
  const { near, far } = await createSlowLink(slowLinks["1 Mbit/s"], context);
  // With two members, every put and every command needs the link.
  const members = [near, far].map(({ host }, at) => ({ id: at + 1, address: `${host}:7000` }));
  const secret = await createSecret({ cluster: "test" });
  const start = (end: typeof near, id: number) => {
    const child = end.fork(new URL("./slow-link-site.ts", import.meta.url));
    const directory = join(root, String(id));
    child.send([{ cluster: "test", id, members, directory, secret, transport }, sizes]);
    return child;
  };
  start(far, 2);
  const report = await receiveMessage<BurstReport>(start(near, 1));
  context.expect(report).toEqual({ failures: [], elections: 0 });
});
