import { expect, it, onTestFinished, vi } from "vitest";
import { watchCertificates } from "../src/reload-certificates.ts";

it("prints a failed reload to stderr by default", async () => {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const credentials = { certificate: "", privateKey: "", authorities: "" };
  const options = { certificates: "/missing/tls", credentials };
  const watch = watchCertificates(async () => undefined, options);
  onTestFinished(() => watch.cancel());
  await expect
    .poll(() => write.mock.calls.join(), { timeout: 15_000 })
    .toMatch(/Failed to load new certificate/);
}, 20_000);
