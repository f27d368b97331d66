import { runInNewContext } from "node:vm";
import { Rejection } from "@octopii/core";
import { StoreError, StoreRejection } from "@octopii/store";
import { HTTPException } from "hono/http-exception";
import { describe, expect, it } from "vitest";
import { toErrorResponse } from "../src/index.ts";
import { album } from "./files/support.ts";

const createNestException = (content: unknown, status: unknown) => ({
  initMessage: () => undefined,
  getResponse: () => content,
  getStatus: () => status,
});
const cyclic: unknown[] = [];
cyclic.push(cyclic);

describe("toErrorResponse", () => {
  it.each([
    [new StoreRejection("SOLD_OUT", { left: 0 }), 409, { code: "SOLD_OUT", data: { left: 0 } }],
    [new StoreRejection("NOT_FOUND", undefined), 404, { code: "NOT_FOUND" }],
    [new StoreRejection("constructor", undefined), 409, { code: "constructor" }],
    [
      new StoreRejection("UNIQUE_VIOLATION", { table: "users", index: "email", key: "a secret" }),
      409,
      { code: "UNIQUE_VIOLATION", data: { table: "users", index: "email" } },
    ],
    [new StoreRejection("KEY_EXISTS", undefined, "Call set()."), 409, { code: "KEY_EXISTS" }],
    [new StoreRejection("TAKEN", undefined, "No."), 409, { code: "TAKEN", message: "No." }],
    [new Rejection("No."), 409, { code: "OCTOPII_CORE_REJECTED", message: "No." }],
    [
      new Rejection("No.", { code: "NOT_FOUND", data: 1n }),
      404,
      { code: "NOT_FOUND", message: "No.", data: "1" },
    ],
    [new Rejection("No.", { code: "OCTOPII_BUSY" }), 409, { code: "OCTOPII_BUSY", message: "No." }],
    [{ code: "OCTOPII_SCHEMA_MISMATCH" }, 503, { code: "OCTOPII_SCHEMA_MISMATCH" }],
    [new SyntaxError("a secret"), 400, { code: "INVALID_JSON", message: "Invalid JSON." }],
    [
      new StoreError("OCTOPII_INVALID_INPUT", "No name."),
      400,
      { code: "OCTOPII_INVALID_INPUT", outcome: "failed", message: "No name." },
    ],
    [
      new StoreError("OCTOPII_TIMEOUT", "10.0.0.1 is silent.", { outcome: "unknown" }),
      503,
      { code: "OCTOPII_TIMEOUT", outcome: "unknown" },
    ],
    [runInNewContext("new SyntaxError()"), 400, { code: "INVALID_JSON", message: "Invalid JSON." }],
    [createNestException({ error: "No." }, 403), 403, { error: "No." }],
    [createNestException("No.", 429), 429, { statusCode: 429, message: "No." }],
    [createNestException(undefined, 502), 502, { statusCode: 502 }],
    [createNestException("No status.", undefined), 500, { code: "INTERNAL_ERROR" }],
    [createNestException("A gRPC status.", 14), 500, { code: "INTERNAL_ERROR" }],
    [createNestException(cyclic, 400), 500, { code: "INTERNAL_ERROR" }],
    [{ getStatus: () => 401, getResponse: () => "a secret" }, 500, { code: "INTERNAL_ERROR" }],
    [{ getResponse: () => ({ body: "a secret" }) }, 500, { code: "INTERNAL_ERROR" }],
    [Object.create(null), 500, { code: "INTERNAL_ERROR" }],
    [new StoreRejection("LOW", [5n, new Set([1])]), 409, { code: "LOW", data: ["5", [1]] }],
    [{ code: "OCTOPII_CORE_FILE_NOT_FOUND" }, 404, { code: "OCTOPII_CORE_FILE_NOT_FOUND" }],
    [{ code: "OCTOPII_CORE_FILE_EXISTS" }, 409, { code: "OCTOPII_CORE_FILE_EXISTS" }],
    [{ code: "FST_ERR_VALIDATION", statusCode: 400 }, 400, { code: "FST_ERR_VALIDATION" }],
    [{ expose: true, statusCode: 413, message: "Too large." }, 413, { message: "Too large." }],
    [
      { statusCode: 401, message: "The provider refused our key." },
      500,
      { code: "INTERNAL_ERROR" },
    ],
    [new Error("a secret"), 500, { code: "INTERNAL_ERROR" }],
  ])("converts error %#", async (error, status, body) => {
    const response = toErrorResponse(error, { NOT_FOUND: 404 });
    expect([response.status, await response.json()]).toEqual([status, body]);
    expect(response.headers.has("retry-after")).toBe(false);
  });

  it.each([
    "OCTOPII_NOT_MEMBER",
    "OCTOPII_HALTED",
    "OCTOPII_TOO_MANY_CLIENTS",
    "OCTOPII_CORE_SESSION_EXPIRED",
    "OCTOPII_STORE_MIGRATION_FAILED",
  ])("responds to %s with 503, without the message", async (code) => {
    const response = toErrorResponse({ code, outcome: "failed", message: "a secret" });
    expect([response.status, await response.json()]).toEqual([503, { code, outcome: "failed" }]);
  });

  it("rounds the delay of a rejection up to whole seconds", () => {
    const response = toErrorResponse(new StoreRejection("RATE_LIMITED", { retryAfterMs: 1_001 }));
    expect(response.headers.get("retry-after")).toBe("2");
  });

  it("keeps the response of Hono's own errors", () => {
    expect(toErrorResponse(new HTTPException(403)).status).toBe(403);
  });
});

it("lists the references of a command that have no file", async () => {
  const ref = `octopii-file-${"0".repeat(64)}`;
  const saving = album.testClient().setPhoto({ id: "a", photo: ref });
  const response = toErrorResponse(await saving.catch((error: unknown) => error));
  expect(response.status).toBe(404);
  expect(await response.json()).toMatchObject({ refs: [ref] });
});
