import { expect, test } from "vitest";
import {
  checkValidity,
  createAuthority,
  identifyByName,
  identifyForCluster,
  issueNodeCertificate,
} from "../src/index.ts";

/** Passes a value that the types forbid. */
const wrong = (value: unknown): never => value as never;

test.each<[string, () => unknown]>([
  ["options must be an object", () => createAuthority(wrong("c"))],
  ["days is not an option", () => createAuthority(wrong({ cluster: "c", days: 1 }))],
  [
    "is an await missing?",
    () => issueNodeCertificate(wrong(Promise.resolve()), { cluster: "c", nodeId: 1, name: "n" }),
  ],
  [
    "options.accept must be an array",
    () => identifyForCluster({ cluster: "c", accept: wrong("node") }),
  ],
  ["options.names must be an array", () => identifyByName({ names: wrong("host") })],
  ["certificate must be PEM text", () => checkValidity(wrong({ certificate: "" }))],
])("rejects a wrong argument with: %s", async (message, call) => {
  await expect(async () => call()).rejects.toThrow(message);
});
