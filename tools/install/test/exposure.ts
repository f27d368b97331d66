import { once } from "node:events";
import { request } from "node:http";
import { expect } from "vitest";

/** Checks that a template serves only a status on its public port, and the rest on `opsUrl`. */
export async function expectPrivateOps(publicUrl: string, opsUrl: string): Promise<void> {
  const get = async (url: string) => {
    const response = await fetch(url);
    return { status: response.status, text: await response.text() };
  };
  await expect
    .poll(() => get(`${publicUrl}/ops/readyz`), { timeout: 90_000 })
    .toEqual({ status: 200, text: "" });
  for (const path of ["/ops/", "/ops/dashboard.json", "/ops/metrics"]) {
    expect((await get(publicUrl + path)).status).toBe(404);
    expect((await get(opsUrl + path)).status).toBe(200);
  }
}

/** Checks that a route refuses a large body before its end, with and without a length. */
export async function expectBodyLimit(url: string, maxBytes: number): Promise<void> {
  for (const framing of [{ "content-length": 45e6 }, { "transfer-encoding": "chunked" }]) {
    const headers = { "content-type": "application/json", ...framing };
    const upload = request(url, { method: "POST", headers });
    // The server may reset the connection after its response.
    upload.on("error", () => undefined);
    upload.write(" ".repeat(maxBytes + 1));
    const [response] = await once(upload, "response");
    upload.destroy();
    expect(response.statusCode).toBe(413);
  }
}
