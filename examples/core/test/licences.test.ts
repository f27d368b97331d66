import { expect, test } from "vitest";
import { createApi } from "../src/api.ts";
import { licences } from "../src/licences.ts";

const key = "key";
const adminPath = "/admin/licences/acme";
const asAdmin = { method: "PUT", headers: { Authorization: "Bearer secret" } };

test("gives each seat to one device", async () => {
  const client = licences.testClient();
  await client.issue({ customer: "acme", seats: 1, newKey: key });
  const activation = await client.activate({ key, device: "laptop" });
  expect(await client.activate({ key, device: "laptop" })).toEqual(activation);
  const excess = client.activate({ key, device: "phone" });
  await expect(excess).rejects.toMatchObject({ code: "NO_SEATS", data: { seats: 1 } });

  await client.deactivate({ key, device: "laptop" });
  await client.activate({ key, device: "phone" });
  expect(await client.issue({ customer: "acme", seats: 2, newKey: "unused" })).toEqual({ key });
  expect(await client.describe(key)).toMatchObject({ seats: 2, devices: [{ name: "phone" }] });
});

test("accepts a key until its licence is revoked", async () => {
  const api = createApi(licences.testClient(), "secret");
  const issued = await api.request(adminPath, { ...asAdmin, body: '{"seats":1}' });
  const licence = (await issued.json()) as { key: string };
  const asCustomer = { method: "PUT", headers: { "Licence-Key": licence.key } };
  expect((await api.request("/devices/laptop", asCustomer)).status).toBe(200);
  expect((await api.request("/devices/phone", asCustomer)).status).toBe(409);
  await api.request(adminPath, { ...asAdmin, method: "DELETE" });
  expect((await api.request("/devices/laptop", asCustomer)).status).toBe(403);
});

test.each(["other", "", undefined])("rejects a wrong token if ADMIN_TOKEN is %j", async (token) => {
  const api = createApi(licences.testClient(), token);
  expect((await api.request(adminPath, asAdmin)).status).toBe(401);
  expect((await api.request(adminPath, { method: "DELETE" })).status).toBe(401);
});

test("rejects an invalid or endless body", async () => {
  const api = createApi(licences.testClient(), "secret");
  for (const body of ["{", "null", '{"seats":"1"}'])
    expect((await api.request(adminPath, { ...asAdmin, body })).status).toBe(400);
  const body = new ReadableStream({ pull: (stream) => stream.enqueue(new Uint8Array(1024)) });
  const endless = { ...asAdmin, body, duplex: "half" } as const;
  expect((await api.request(adminPath, endless)).status).toBe(413);
});
