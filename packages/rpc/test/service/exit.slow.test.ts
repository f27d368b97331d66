import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { defineService, serve, serverStream, unary } from "../../src/index.ts";

const service = defineService("slow", {
  echo: unary<string, string>(),
  watch: serverStream<string, string>(),
});
const script = fileURLToPath(new URL("./exit-script.ts", import.meta.url));
const transports = ["tcp", "quic"] as const;

it.each(transports)(
  "keeps a script alive only while its calls run, on %s",
  async (transport) => {
    const certificates = await mkdtemp(join(tmpdir(), "octopii-exit-"));
    onTestFinished(() => rm(certificates, { recursive: true, force: true }));
    const handlers = {
      echo: (text: string) => sleep(200, text),
      async *watch(text: string) {
        yield sleep(200, `${text} 1`);
        yield sleep(200, `${text} 2`);
      },
    };
    const server = await serve(service, handlers, {
      address: "127.0.0.1:0",
      dev: true,
      certificates,
      transport,
    });
    onTestFinished(() => server.close({ timeoutMs: 0 }));
    const args = ["--conditions=octopii-source", script, server.address, transport, certificates];
    const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 100_000 });
    expect(stdout.trim().split("\n")).toEqual([
      "call",
      "whole 1",
      "whole 2",
      "left 1",
      "DEADLINE_EXCEEDED",
      "closed",
    ]);
  },
  120_000,
);
