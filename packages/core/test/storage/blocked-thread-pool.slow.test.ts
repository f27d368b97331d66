import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../src/index.ts";

it("commits writes and starts segments while the thread pool is blocked", async ({ skip }) => {
  skip(process.platform === "win32", "Windows uses no file thread");
  const root = fs.mkdtempSync(`${tmpdir()}/octopii-pool-`);
  onTestFinished(() => fs.rmSync(root, { recursive: true }));
  const directory = `${root}/data`;
  const members = [{ id: 1, address: `127.0.0.1:${await reservePort()}` }];
  const tuning = { logSegmentBytes: 65_536 };
  const stateMachine = {
    apply: (command: Uint8Array) => command.slice(0, 1),
    query: () => new Uint8Array(0),
  };
  const node = createNode(
    { cluster: "development", id: 1, members, directory, dev: true, tuning },
    { stateMachine },
  );
  onTestFinished(() => node.close());
  await node.start();
  await node.propose(Uint8Array.of(0));

  // Opening a pipe holds a thread of the pool until a writer appears.
  execFileSync("mkfifo", [`${root}/pipe`]);
  const blocked = Array.from({ length: 128 }, () => fs.promises.open(`${root}/pipe`));
  try {
    for (let n = 0; n < 20; n++) await node.propose(new Uint8Array(20_000).fill(1));
    const segments = fs.readdirSync(`${directory}/log`).filter((name) => name.endsWith(".wal"));
    expect(segments.length).toBeGreaterThan(5);
  } finally {
    const writer = fs.openSync(`${root}/pipe`, "r+");
    for (const handle of await Promise.all(blocked)) await handle.close();
    fs.closeSync(writer);
  }
});
