import { describe, expect, it } from "vitest";
import { decodeErrorBody, encodeErrorBody } from "../src/frames/error-body.ts";
import { isRpcError, RpcError, rpcDefaults } from "../src/index.ts";
import { resolveRpcOptions } from "../src/options.ts";
import { rpcStatusNumbers, statusFromNumber } from "../src/status.ts";

describe("RpcError", () => {
  it("carries its status, code and outcome", () => {
    const error = new RpcError("NOT_FOUND", "There is no such key.", {
      outcome: "failed",
      details: { key: "a" },
    });
    expect(error).toMatchObject({
      name: "RpcError",
      status: "NOT_FOUND",
      code: "OCTOPII_RPC_NOT_FOUND",
      outcome: "failed",
      method: null,
    });
    expect(error.details).toEqual({ key: "a" });
    expect(new RpcError("ABORTED", "x").outcome).toBe("unknown");
  });

  it("is recognised by its shape", () => {
    const foreign = Object.assign(new Error("x"), {
      status: "ABORTED",
      code: "OCTOPII_RPC_ABORTED",
      outcome: "unknown",
    });
    expect(isRpcError(foreign)).toBe(true);
    expect(isRpcError(foreign, "OCTOPII_RPC_ABORTED")).toBe(true);
    expect(isRpcError(foreign, "OCTOPII_RPC_INTERNAL")).toBe(false);
    expect(
      isRpcError(
        Object.assign(new Error("x"), {
          status: "ABORTED",
          code: "OTHER_ABORTED",
          outcome: "unknown",
        }),
      ),
    ).toBe(false);
    expect(isRpcError({ status: "ABORTED", code: "OCTOPII_RPC_ABORTED", outcome: "unknown" })).toBe(
      false,
    );
    expect(isRpcError(undefined)).toBe(false);
  });

  it("uses the 16 gRPC statuses and their numbers", () => {
    expect(Object.values(rpcStatusNumbers)).toEqual(
      Array.from({ length: 16 }, (_, index) => index + 1),
    );
    for (const [status, number] of Object.entries(rpcStatusNumbers))
      expect(statusFromNumber(number)).toBe(status);
    expect(statusFromNumber(0)).toBe("UNKNOWN");
    expect(statusFromNumber(999)).toBe("UNKNOWN");
  });
});

describe("error bodies", () => {
  const encode = (message: string, details?: Record<string, unknown>, lost: unknown[] = []) =>
    encodeErrorBody({ message, details }, (reason) => lost.push(reason));

  it("round-trips the message and details", () => {
    const bytes = encode("Es war nichts – niemand da.", { leader: 3, address: "n3:1" });
    expect(decodeErrorBody(bytes, 0, bytes.length)).toEqual({
      message: "Es war nichts – niemand da.",
      details: { leader: 3, address: "n3:1" },
    });
  });

  it("truncates long messages at a character boundary", () => {
    const bytes = encode("€".repeat(5_000));
    expect(bytes.length).toBeLessThanOrEqual(2 + 4_096);
    const body = decodeErrorBody(bytes, 0, bytes.length);
    expect(body?.message).toBe("€".repeat(1_365));
  });

  it("omits and reports details that are too large or not encodable", () => {
    const lost: unknown[] = [];
    const large = encode("x", { blob: new Uint8Array(20_000) }, lost);
    const impossible = encode("x", { run: () => 1 }, lost);
    expect(lost).toHaveLength(2);
    for (const bytes of [large, impossible])
      expect(decodeErrorBody(bytes, 0, bytes.length)).toEqual({ message: "x", details: undefined });
  });

  it("ignores details that are not a CBOR map, and rejects truncated bodies", () => {
    for (const tail of [[0x01], [0x81, 0x01], [0xff], [0xd8, 0x1b]]) {
      const bytes = new Uint8Array([1, 0, 0x78, ...tail]);
      expect(decodeErrorBody(bytes, 0, bytes.length)).toEqual({ message: "x", details: undefined });
    }
    expect(decodeErrorBody(new Uint8Array([5, 0, 1]), 0, 3)).toBeNull();
    expect(decodeErrorBody(new Uint8Array([5]), 0, 1)).toBeNull();
  });
});

describe("resolveRpcOptions", () => {
  it("applies the defaults and rejects null", () => {
    expect(resolveRpcOptions()).toEqual(rpcDefaults);
    expect(resolveRpcOptions({ maxHandlers: 7 }).maxHandlers).toBe(7);
    const given = JSON.parse('{"maxHandlers":null}') as { maxHandlers?: number };
    expect(() => resolveRpcOptions(given)).toThrow(/maxHandlers must be an integer/);
  });

  it.each([
    [{ maxTimeoutMs: 5_000 }, { defaultTimeoutMs: 5_000 }],
    [{ defaultTimeoutMs: 900_000 }, { maxTimeoutMs: 900_000 }],
    [{ maxFrameBytes: 1e8 }, { maxQueuedBytes: 1e8, maxInboundBytes: 1e8 }],
  ])("adapts the defaults to %j", (options, derived) => {
    expect(resolveRpcOptions(options)).toMatchObject({ ...options, ...derived });
  });

  it("reports all invalid options in one error", () => {
    const wrong = { maxFrameBytes: 5, defaultTimeoutMs: 1.5, typo: 1 };
    expect(() => resolveRpcOptions(wrong)).toThrow(
      /typo is not an option.*defaultTimeoutMs must.*maxFrameBytes must/,
    );
    expect(() =>
      resolveRpcOptions({ defaultTimeoutMs: 20_000, maxTimeoutMs: 10_000, maxQueuedBytes: 40_000 }),
    ).toThrow(
      /defaultTimeoutMs must not exceed maxTimeoutMs; maxQueuedBytes must be at least maxFrameBytes/,
    );
  });
});
