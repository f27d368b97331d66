import { formatAddress } from "@octopii/common";
import { parseSocketAddress } from "@octopii/transport-common";
import { describe, expect, it } from "vitest";
import { createQuicTransport, type QuicTransportOptions } from "../../src/index.ts";
import { quicTransportDefaults, resolveQuicTransportOptions } from "../../src/options.ts";

const required: QuicTransportOptions = {
  credentials: { certificate: "c", privateKey: "k", authorities: "a" },
  identify: () => ({ accepted: false, reason: "rejected" }),
};

describe("options", () => {
  it("have valid defaults", () => {
    expect(resolveQuicTransportOptions(required)).toEqual({
      ...quicTransportDefaults,
      ...required,
    });
    expect(
      resolveQuicTransportOptions({ ...required, idleTimeoutMs: undefined } as never).idleTimeoutMs,
    ).toBe(10_000);
  });

  it("are all validated in one error", () => {
    const wrong = {
      credentials: { certificate: "", privateKey: "k", authorities: "a" },
      identify: null,
      idleTimeoutMs: 1,
      udpPayloadBytes: 20_000,
      sendBufferBytes: 2 ** 30,
      streamWindowBytes: 128 * 1024 * 1024,
      connectionWindowBytes: 64 * 1024 * 1024,
      serverName: "",
      insecureKeyLogFile: "",
    } as unknown as QuicTransportOptions;
    expect(() => createQuicTransport(wrong)).toThrow(RangeError);
    for (const name of [
      "credentials.certificate",
      "identify",
      "idleTimeoutMs",
      "udpPayloadBytes",
      "sendBufferBytes",
      "connectionWindowBytes",
      "serverName",
      "insecureKeyLogFile",
    ]) {
      expect(() => createQuicTransport(wrong)).toThrow(name);
    }
  });
});

describe("addresses", () => {
  it("parse as host:port, with IPv6 in brackets", () => {
    const parse = (address: string) => parseSocketAddress(address, 0);
    expect(parse("10.0.0.1:7000")).toEqual({ host: "10.0.0.1", port: 7_000 });
    expect(parse("[::1]:0")).toEqual({ host: "::1", port: 0 });
    expect(parse("[fe80::1%eth0]:5")).toEqual({ host: "fe80::1%eth0", port: 5 });
    expect(parse("node-1.example:65535")).toEqual({ host: "node-1.example", port: 65_535 });
    expect(formatAddress("::1", 5)).toBe("[::1]:5");
    expect(formatAddress("10.0.0.1", 5)).toBe("10.0.0.1:5");
    for (const bad of [
      "",
      "host",
      "host:",
      ":5",
      "host:65536",
      "::1:5",
      "[::1]",
      "a b:5",
      "host:5x",
      "u@h:5",
      "http://h:5",
    ]) {
      expect(() => parse(bad), bad).toThrow(
        expect.objectContaining({ code: "OCTOPII_TRANSPORT_INVALID_CONFIGURATION" }),
      );
    }
    expect(() => parseSocketAddress("host:0", 1)).toThrow(/port from 1 to/);
  });
});
