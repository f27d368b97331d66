import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import {
  createPhoto,
  hash,
  hashPhoto,
  nodeIds,
  postOrder,
  putPhoto,
  readPage,
  startShop,
  waitLimit,
} from "./start-shop.ts";

const killCount = 4;
const firstOrderCount = 3;

/** Repeats a request until it succeeds, as the page does. Only a server's failure is expected. */
async function send(request: () => Promise<Response>): Promise<{ number: number; file: string }> {
  for (;;) {
    const response = await request();
    if (response.ok) return (await response.json()) as { number: number; file: string };
    expect(response.status, await response.text()).toBeGreaterThan(500);
    await sleep(100);
  }
}

test("loses and repeats no order, and keeps every photo, while its leaders are killed", {
  timeout: 600_000,
}, async () => {
  const shop = await startShop();
  onTestFinished(() => shop.close());
  const numbers: number[] = [];
  const checksums: string[] = [];
  let newestFile = "";
  let isRunning = true;

  async function keepOrdering() {
    while (isRunning) {
      const key = randomUUID();
      const { number } = await send(() => postOrder(shop.url, {}, key));
      numbers.push(number);
      await sleep(30);
    }
  }
  async function keepUploading() {
    while (isRunning) {
      // The copy takes a quarter of a second, so most kills interrupt one.
      const photo = createPhoto(500_000);
      const checksum = hash(photo);
      newestFile = (await send(() => putPhoto(shop.url, "tea", photo))).file;
      expect((await shop.listHolders(photo)).length).toBeGreaterThanOrEqual(2);
      checksums.push(checksum);
    }
  }
  async function waitForProgress() {
    const [orderCount, photoCount] = [numbers.length, checksums.length];
    await expect.poll(() => numbers.length, waitLimit).toBeGreaterThan(orderCount + 3);
    await expect.poll(() => checksums.length, waitLimit).toBeGreaterThan(photoCount);
  }
  async function killLeaders() {
    for (let kills = 0; kills < killCount; kills++) {
      await waitForProgress();
      const leader = await vi.waitUntil(shop.findLeader, waitLimit);
      await shop.control(leader, "stop");
      await waitForProgress();
      await shop.control(leader, "start");
    }
  }
  await Promise.all(
    [keepOrdering(), keepOrdering(), keepUploading(), killLeaders()].map((work) =>
      work.finally(() => {
        isRunning = false;
      }),
    ),
  );

  // Each key got one number, and the numbers have no gap, so no retry placed a second order.
  expect(numbers.toSorted((a, b) => a - b)).toEqual(numbers.map((_, i) => firstOrderCount + 1 + i));
  const newest = String(checksums.at(-1));
  for (const id of nodeIds) {
    await expect
      .poll(async () => (await readPage(shop.getNodeUrl(id))).orders[0], waitLimit)
      .toMatchObject({ number: firstOrderCount + numbers.length, shippedBy: expect.any(Number) });
    const { products } = await readPage(shop.getNodeUrl(id));
    expect(products.tea).toMatchObject({
      stock: 10_000 - numbers.length,
      photo: { file: newestFile },
    });
    expect(await hashPhoto(shop.getNodeUrl(id), "tea")).toBe(newest);
    // A replaced photo stays for its grace period, and a repeated upload adds no file.
    await expect
      .poll(() => shop.readFiles(id), waitLimit)
      .toMatchObject({ count: checksums.length, missingCount: 0 });
  }
});
