import type { RotatingTransport } from "@octopii/interfaces";
import { expect, it, vi } from "vitest";
import { withCertificateReload } from "../src/reload-certificates.ts";

it("forwards resolve(), so that a name still stands for several servers", async () => {
  const records = ["10.0.0.1:1", "10.0.0.2:1"];
  const inner: RotatingTransport = {
    listen: vi.fn(),
    connect: vi.fn(),
    resolve: async () => records,
    replaceCredentials: vi.fn(),
    close: async () => undefined,
  };
  const credentials = { certificate: "", privateKey: "", authorities: "" };
  const transport = withCertificateReload(inner, { certificates: "/tls", credentials });
  expect(await transport.resolve?.("db:1")).toEqual(records);
  await transport.close();
});
