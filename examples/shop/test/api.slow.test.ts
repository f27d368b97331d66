import { randomUUID } from "node:crypto";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import {
  createPhoto,
  hash,
  hashPhoto,
  nodeIds,
  postOrder,
  putPhoto,
  readPage,
  type Shop,
  startShop,
  waitLimit,
} from "./start-shop.ts";

let shop: Shop;
beforeAll(async () => {
  shop = await startShop();
});
afterAll(() => shop.close());

async function read(request: Promise<Response>) {
  const response = await request;
  return { status: response.status, ...((await response.json()) as object) };
}

test("places an order once, although each node receives it, and ships it", async () => {
  const key = randomUUID();
  const requests = nodeIds.map((id) => read(postOrder(shop.getNodeUrl(id), { quantity: 5 }, key)));
  const responses = await Promise.all(requests);
  expect(responses).toMatchObject(nodeIds.map(() => ({ status: 200, number: 4 })));
  expect((await postOrder(shop.url, { quantity: 6 }, key)).status).toBe(400);
  expect((await readPage(shop.url)).products.tea?.stock).toBe(9_995);
  await expect
    .poll(async () => (await readPage(shop.url)).orders, waitLimit)
    .toMatchObject([4, 3, 2, 1].map((number) => ({ number, shippedBy: expect.any(Number) })));
});

test("refuses an order that is invalid or exceeds the stock, and changes nothing", async () => {
  const { products } = await readPage(shop.url);
  const order = (fields: object, key?: string) => read(postOrder(shop.url, fields, key));
  expect(await order({ product: "cocoa", quantity: 4 })).toEqual({
    status: 409,
    code: "SOLD_OUT",
    message: "The stock is too low.",
  });
  expect(await order({ product: "gin" })).toEqual({
    status: 404,
    code: "NO_SUCH_PRODUCT",
    message: "No such product.",
  });
  for (const fields of [{ quantity: -1 }, { quantity: "1" }, { customer: " " }])
    expect(await order(fields)).toMatchObject({ status: 400 });
  expect(await order({}, "")).toMatchObject({
    status: 400,
    message: expect.stringContaining("Idempotency-Key"),
  });
  expect((await readPage(shop.url)).products).toEqual(products);
});

test("refuses a body that is no order, and a long one without parsing it", async () => {
  const headers = { "Idempotency-Key": randomUUID() };
  const post = (body: string) =>
    read(fetch(`${shop.url}/api/orders`, { method: "POST", headers, body }));
  const nest = (depth: number) => "[".repeat(depth) + "]".repeat(depth);
  for (const body of ["", "{", "null", "1", '"tea"', "[]", '{"__proto__":{}}', nest(900)])
    expect(await post(body), body).toMatchObject({ status: 400 });
  for (const body of [`"${"a".repeat(2e6)}"`, `[${"0,".repeat(1e6)}0]`, nest(1e6)])
    expect(await post(body)).toEqual({ status: 400, message: expect.stringContaining("2,000") });
});

test.each([
  ["image/png", "\x89PNG\r\n\x1a\n"],
  ["image/jpeg", "\xff\xd8\xff\xe0"],
  ["image/webp", "RIFF\x01\x02\x03\x04WEBP"],
])("serves an upload as %s, whatever its sender claims", async (type, signature) => {
  const bytes = Buffer.from(`${signature}<script>alert(1)</script>`, "latin1");
  expect((await putPhoto(shop.url, "tea", bytes, "text/html")).status).toBe(200);
  expect((await readPage(shop.url)).products.tea?.photo).toMatchObject({ type });
  const response = await fetch(`${shop.url}/api/photos/tea`);
  expect(response.headers.get("etag")).toContain(hash(bytes));
  expect(response.headers.get("content-type")).toBe(type);
  expect(response.headers.get("x-content-type-options")).toBe("nosniff");
  expect(Buffer.from(await response.arrayBuffer())).toEqual(bytes);
});

test("refuses an upload that is no photo or is too large, and stores nothing", async () => {
  const svg = '<svg xmlns="http://www.w3.org/2000/svg"><script>alert(1)</script></svg>';
  for (const text of [svg, "<html>", "GIF89a", "RIFF\x01\x02\x03\x04WAVE", ""]) {
    const bytes = Buffer.from(text, "latin1");
    expect(await read(putPhoto(shop.getNodeUrl(1), "coffee", bytes, "image/png"))).toEqual({
      status: 415,
      message: "The file is not a PNG, JPEG or WebP image.",
    });
  }
  const headers = { "Content-Range": "bytes 0-99/200" };
  const part = { method: "PUT", headers, body: createPhoto(100) };
  expect(await read(fetch(`${shop.url}/api/photos/coffee`, part))).toMatchObject({ status: 400 });
  expect(await read(putPhoto(shop.url, "coffee", createPhoto(10_000_001)))).toEqual({
    status: 413,
    message: "The limit is 10 MB.",
  });
  expect((await putPhoto(shop.url, "gin", createPhoto(100))).status).toBe(404);
  expect((await readPage(shop.url)).products.coffee?.photo).toBeUndefined();
  for (const name of ["coffee", "gin"])
    expect((await fetch(`${shop.url}/api/photos/${name}`)).status).toBe(404);
});

test("serves no file other than a photo", async () => {
  for (const name of ["..%2Fnode.json", "..%2F..%2Fnode.json"])
    expect((await fetch(`${shop.url}/api/photos/${name}`)).status).toBe(404);
});

test("serves a photo after its first node stops, and a node that was down fetches it", async () => {
  const photo = createPhoto(500_000);
  const checksum = hash(photo);
  await shop.control(3, "stop");
  // Node 3 may have been the leader, in which case a command can time out during the election.
  const upload = () => read(putPhoto(shop.getNodeUrl(1), "cocoa", photo));
  await expect.poll(upload, waitLimit).toMatchObject({ status: 200, type: "image/jpeg" });
  expect(await shop.listHolders(photo)).toEqual([1, 2]);

  await shop.control(1, "stop");
  await shop.control(3, "start");
  await expect.poll(() => hashPhoto(shop.getNodeUrl(3), "cocoa"), waitLimit).toBe(checksum);
  // The two replaced photos of tea stay for their grace period.
  await expect
    .poll(() => shop.readFiles(3), waitLimit)
    .toMatchObject({ count: 4, missingCount: 0 });
});

test("converts the photos that release 0 stored by name, and keeps a newer one", async () => {
  await shop.control(1, "start");
  const photo = createPhoto(1_000);
  const tea = (await readPage(shop.url)).products.tea?.photo;
  for (const name of ["coffee", "tea"])
    await shop.runFiles(["put", `photos/${name}`, "-", "--timeout=100"], photo);
  // The conversion runs when a node becomes the leader.
  const leader = await vi.waitUntil(shop.findLeader, waitLimit);
  await shop.control(leader, "stop");
  await shop.control(leader, "start");
  await expect.poll(() => shop.runFiles(["list", "photos/"]), waitLimit).toBe("");
  await expect.poll(() => hashPhoto(shop.url, "coffee"), waitLimit).toBe(hash(photo));
  expect((await readPage(shop.url)).products.tea?.photo).toEqual(tea);
});

test("does not confirm a photo that only one node has", async () => {
  await Promise.all([shop.control(1, "stop"), shop.control(3, "stop")]);
  expect((await putPhoto(shop.getNodeUrl(2), "cocoa", createPhoto(100))).status).toBe(503);
});
