/** The identity in a certificate. The fixture has no keys, and reading it ignores the date. */
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import {
  createAuthority,
  identifyForCluster,
  issueClientCertificate,
  issueNodeCertificate,
  nodeServerName,
} from "../../../packages/certificates/src/index.ts";
import type { Format } from "../fixture.ts";

const common = { cluster: "test", validityDays: 36_500 };
const roles = ["admin", "read-write", "read-only"] as const;

export const certificates: Format = {
  async record() {
    const authority = await createAuthority(common);
    const issued = new Map([
      ["node", await issueNodeCertificate(authority, { ...common, name: "n7", nodeId: 7 })],
    ]);
    for (const role of roles)
      issued.set(role, await issueClientCertificate(authority, { ...common, name: "ada", role }));
    return new Map(
      [...issued].map(([name, { certificate }]) => [
        `${name}.der`,
        new X509Certificate(certificate).raw,
      ]),
    );
  },
  async verify(files) {
    const read = (name: string) => files.get(`${name}.der`) ?? new Uint8Array(0);
    const identify = (name: string) => {
      const result = identifyForCluster({ cluster: "test" })([read(name)]);
      assert(result.accepted, `${name}.der was rejected.`);
      return [result.peer.name, result.peer.nodeId, result.peer.role];
    };
    assert.deepEqual(identify("node"), ["n7", 7, undefined]);
    for (const role of roles) assert.deepEqual(identify(role), ["ada", null, role]);
    assert(new X509Certificate(read("node")).checkHost(nodeServerName));
  },
};
