import { describe, expect, it } from "vitest";
import { formatAddress, parseAddress } from "../src/address.ts";

describe("parseAddress", () => {
  it.each([
    ["10.0.0.1:7000", "10.0.0.1", 7_000],
    ["node-1.example:65535", "node-1.example", 65_535],
    ["[::1]:1", "::1", 1],
    ["[fe80::1%eth0]:5", "fe80::1%eth0", 5],
  ])("parses and formats %s", (address, host, port) => {
    expect(parseAddress(address, { minPort: 1 })).toEqual({ host, port });
    expect(formatAddress(host, port)).toBe(address);
  });

  it.each(["", "host", "host:", ":5", "host:65536", "host:5x", "::1:5", "[::1]", "[]:5", "a b:5"])(
    "rejects '%s'",
    (address) => {
      expect(parseAddress(address, { minPort: 0 })).toBeNull();
    },
  );

  it("accepts port 0 only if minPort is 0", () => {
    expect(parseAddress("host:0", { minPort: 0 })).toEqual({ host: "host", port: 0 });
    expect(parseAddress("host:0", { minPort: 1 })).toBeNull();
  });

  it.each(["[host]:5", "[fe80::1%]:5", "a/b:5", "user@host:5"])(
    "rejects the host in '%s'",
    (address) => {
      expect(parseAddress(address, { minPort: 1 })).toBeNull();
    },
  );
});
