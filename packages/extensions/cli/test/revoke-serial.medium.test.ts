import { writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { createAuthority, issueClientCertificate, readCertificate } from "@octopii/certificates";
import { expect, it } from "vitest";
import { octopii } from "./support/in-process.ts";
import { operate, Service, typedCounter } from "./support/service.ts";

it("revokes a serial number only if its checksum or a log confirms it", async () => {
  const service = await Service.create(typedCounter, [1]);
  await service.start([1]);
  const cluster = "shop";
  const authority = await createAuthority({ cluster });
  const { certificate } = await issueClientCertificate(authority, { cluster, name: "ada" });
  const own = readCertificate(certificate).serialNumber;
  const foreign = "5F3A09C2D4E1B7788A6C0D9E2F413B55";
  const log = service.locate("audit.log");
  writeFileSync(log, `caller=bob serialNumber=${foreign} role=admin\nserial 1a:2b:3c\n`);
  const listed = (serial: string) => [serial, "--listed-in", log];
  const mistype = (at: number) =>
    own.slice(0, at) + (own[at] === "7" ? "6" : "7") + own.slice(at + 1);

  for (const args of [
    ...Array.from(own, (_, at) => [mistype(at)]),
    [own.slice(2)],
    [own.slice(0, -2)],
    ["00000000"],
    [foreign],
    ...[foreign.slice(2), foreign.slice(0, -2), foreign.replace("5F", "5E")].map(listed),
    ...["1a:2b", "2b:3c"].map(listed),
    ...[`${log}.absent`, dirname(log)].map((path) => [foreign, "--listed-in", path]),
  ])
    expect(await octopii("certs", "revoke", "--serial", ...args), args.join(" ")).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("nothing was revoked"),
    });
  expect(await operate("certs", "revoked")).toBe("");

  const withColons = own.toLowerCase().replace(/..\B/g, "$&:");
  for (const args of [[withColons], listed(foreign), listed("1A2B3C")])
    await operate("certs", "revoke", "--serial", ...args);
  expect(await operate("certs", "revoked")).toBe(`${[own, foreign, "1A2B3C"].sort().join("\n")}\n`);
});
