import { createAuthority, issueNodeCertificate } from "@octopii/certificates";
import { createManualTime } from "@octopii/testing";
import { expect, it } from "vitest";
import { watchExpiry } from "../../src/network/certificates/certificate-files.js";

const dayMs = 24 * 60 * 60 * 1000;

it("warns twice a day in the last quarter of a lifetime only, until it is cancelled", async () => {
  const startWallTime = Date.now();
  const time = createManualTime({ startWallTime });
  const warnings: string[] = [];
  const noop = (): void => undefined;
  const logger = {
    trace: noop,
    debug: noop,
    info: noop,
    error: noop,
    warn: (_: unknown, text: string) => warnings.push(text),
  };
  const authority = await createAuthority({ cluster: "reef" });
  const issue = async (validityDays: number) => {
    const issued = await issueNodeCertificate(authority, {
      cluster: "reef",
      nodeId: 1,
      name: "one",
      validityDays,
    });
    return issued.certificate;
  };
  const dependencies = { clock: time.clock, scheduler: time.scheduler, logger };
  const watch = watchExpiry(await issue(41), dependencies);
  time.advance(30.5 * dayMs);
  expect(warnings).toHaveLength(0);
  time.advance(dayMs / 2);
  expect(warnings).toHaveLength(1);
  time.advance(dayMs / 2);
  expect(warnings).toHaveLength(2);
  expect(warnings[0]).toMatch(/octopii certs rotate/);
  watch.cancel();
  const next = watchExpiry(await issue(900), dependencies);
  time.advance(dayMs);
  expect(warnings).toHaveLength(2);
  next.cancel();
  expect(time.pending).toBe(0);
});
