import { X509Certificate } from "node:crypto";
import { expect, it } from "vitest";
import {
  createAuthority,
  identifyByName,
  issueClientCertificate,
  issueNodeCertificate,
} from "../src/index.ts";

const authority = await createAuthority({ cluster: "reef" });
const der = ({ certificate }: { readonly certificate: string }) =>
  new Uint8Array(new X509Certificate(certificate).raw);
const node = der(
  await issueNodeCertificate(authority, { cluster: "reef", nodeId: 7, name: "alpha" }),
);
const client = der(await issueClientCertificate(authority, { cluster: "reef", name: "dashboard" }));
const known = (name: string) => ({
  accepted: true,
  peer: { name, cluster: null, nodeId: null, serialNumber: expect.stringMatching(/^[0-9A-F]+$/) },
});

it("identifies a peer by a DNS name or URI in its certificate", () => {
  expect(identifyByName()([node])).toEqual(known("node.octopii.internal"));
  expect(identifyByName()([client])).toEqual(known("octopii://reef/client/dashboard"));
  expect(identifyByName({ names: ["octopii://reef/node/7"] })([node])).toEqual(
    known("octopii://reef/node/7"),
  );
});

it("rejects other names, the common name and unreadable certificates", () => {
  const identify = identifyByName({ names: ["dashboard", "octopii://reef/client/dash"] });
  expect(identify([client])).toMatchObject({
    accepted: false,
    reason: expect.stringContaining("octopii://reef/client/dashboard"),
  });
  expect(identify([])).toMatchObject({ accepted: false });
  expect(identify([new Uint8Array(5)])).toMatchObject({ accepted: false });
  expect(identifyByName()([der(authority)])).toMatchObject({ accepted: true });
  expect(() => identifyByName({ names: [] })).toThrow(RangeError);
});
