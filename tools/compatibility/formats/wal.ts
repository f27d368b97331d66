/** A write-ahead log on its own. */
import assert from "node:assert/strict";
import type { SimulatedProcess } from "../../../packages/testkit/testing/src/index.ts";
import { openWalrus } from "../../../packages/walrus/src/index.ts";
import { decodeText, encodeText, type Format } from "../fixture.ts";
import { defineDisk, getSystem } from "../simulation.ts";

export const openLog = (process: SimulatedProcess) =>
  openWalrus({ directory: "/log", segmentBytes: 4_096, preallocateBytes: 0 }, getSystem(process));

/** Large enough that the log has sealed segments. */
const getOrder = (index: number): string => `order ${index}`.padEnd(600, ".");

export const wal: Format = defineDisk(
  async (process) => {
    const log = await openLog(process);
    for (let index = 1; index <= 10; index++)
      await log.append("orders", encodeText(getOrder(index)));
    await log.appendBatch([
      { topic: "orders", truncateFront: 3 },
      { topic: "orders", truncateBack: 10 },
      { topic: "événements", append: [new Uint8Array(0), encodeText("last")] },
    ]);
    await log.cursor("orders", "billing").seek(5);
    await log.cursor("orders", "dropped").seek(4);
    await log.dropCursor("orders", "dropped");
    await log.close();
  },
  async (process) => {
    let log = await openLog(process);
    const read = async (topic: string) =>
      (await log.read(topic, log.bounds(topic).first)).map(({ index, payload }) => [
        index,
        decodeText(payload),
      ]);
    assert.deepEqual(log.status().recovery, { clean: true, tornBytes: 0, deadCorruption: [] });
    assert.deepEqual(
      await read("orders"),
      [3, 4, 5, 6, 7, 8, 9].map((index) => [index, getOrder(index)]),
    );
    assert.deepEqual(await read("événements"), [
      [1, ""],
      [2, "last"],
    ]);
    assert.deepEqual([...log.cursors("orders")], [["billing", 5]]);
    assert.equal(await log.append("orders", encodeText("new")), 10);
    const orders = await read("orders");
    log = await openLog(process.restart());
    assert.deepEqual(await read("orders"), orders);
    assert.deepEqual(orders.at(-1), [10, "new"]);
    assert.deepEqual([...log.cursors("orders")], [["billing", 5]]);
  },
);

/** A sealed segment lists two deleted topics, and the name of one is in use again. */
export const walDeletedTopics: Format = defineDisk(
  async (process) => {
    const log = await openLog(process);
    for (const topic of ["kept", "deleted", "reused"]) {
      await log.append(topic, encodeText("old"));
      await log.cursor(topic, "billing").seek(2);
    }
    for (let index = 1; index <= 6; index++) await log.append("kept", encodeText(getOrder(index)));
    await log.deleteTopic("deleted");
    await log.deleteTopic("reused");
    await log.append("reused", encodeText("new"));
    await log.close();
  },
  async (process) => {
    const log = await openLog(process);
    assert.deepEqual(log.topics(), ["kept", "reused"]);
    const entries = await log.cursor("reused", "billing").consume();
    assert.deepEqual(
      entries.map(({ index, payload }) => [index, decodeText(payload)]),
      [[1, "new"]],
    );
  },
);

/** A cursor has gaps between its acknowledgements, in a sealed segment and in the last one. */
export const walAcks: Format = defineDisk(
  async (process) => {
    const log = await openLog(process);
    const billing = log.cursor("orders", "billing");
    for (let index = 1; index <= 15; index++) {
      await log.append("orders", encodeText(getOrder(index)));
      await billing.consume();
      if (index % 3 !== 1) await billing.ack(index);
    }
  },
  async (process) => {
    const log = await openLog(process);
    const entries = await log.cursor("orders", "billing").consume();
    assert.deepEqual(
      entries.map(({ index }) => index),
      [1, 4, 7, 10, 13],
    );
  },
);
