import { mkdtempSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";
import { backgroundScheduler } from "@octopii/system";
import { expect, it, onTestFinished, vi } from "vitest";
import { loadTransport, type TransportOptions } from "../../src/service/io/load-transport.ts";

async function load(options: TransportOptions): Promise<void> {
  const transport = await loadTransport(options);
  onTestFinished(() => transport.close());
}

it("polls certificate files, but neither credentials nor development certificates", async () => {
  const ca = await createAuthority({ cluster: "shop" });
  const own = await issueNodeCertificate(ca, { cluster: "shop", nodeId: 1, name: "server" });
  const credentials = { ...own, authorities: ca.certificate };
  const certificates = mkdtempSync(join(tmpdir(), "octopii-rpc-"));
  onTestFinished(() => rm(certificates, { recursive: true, maxRetries: 5 }));
  writeFileSync(join(certificates, "ca.crt"), ca.certificate);
  writeFileSync(join(certificates, "tls.crt"), own.certificate);
  writeFileSync(join(certificates, "tls.key"), own.privateKey);
  const setTimer = vi.spyOn(backgroundScheduler, "setTimer");
  onTestFinished(() => setTimer.mockRestore());
  await load({ credentials });
  await load({ dev: true, certificates: join(certificates, "dev") });
  expect(setTimer).not.toHaveBeenCalledWith(2_000, expect.anything());
  await load({ certificates });
  expect(setTimer).toHaveBeenCalledWith(2_000, expect.anything());
});
