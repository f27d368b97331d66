import { createAuthority, identifyForCluster, issueNodeCertificate } from "@octopii/certificates";
import { expect, test } from "vitest";
import { createQuicTransport } from "../src/index.js";

const authority = await createAuthority({ cluster: "c" });
const { certificate, privateKey } = await issueNodeCertificate(authority, {
  cluster: "c",
  nodeId: 1,
  name: "n",
});
const transport = createQuicTransport({
  credentials: { certificate, privateKey, authorities: authority.certificate },
  identify: identifyForCluster({ cluster: "c" }),
});

/** Passes a value that the types forbid. */
const wrong = (value: unknown): never => value as never;

test.each<[string, () => unknown]>([
  [
    "dependencies.idleTimeoutMs is unknown",
    () => createQuicTransport(wrong({}), wrong({ idleTimeoutMs: 1 })),
  ],
  ["options must be an object", () => transport.listen(wrong("127.0.0.1:0"))],
  [
    "options.onConnection must be a function",
    () => transport.listen(wrong({ address: "127.0.0.1:0" })),
  ],
  ["address must be a string", () => transport.connect(wrong(7000))],
  ["options.timeout is unknown", () => transport.connect("127.0.0.1:1", wrong({ timeout: 1 }))],
])("rejects a wrong argument with: %s", async (message, call) => {
  await expect(async () => call()).rejects.toThrow(message);
});
