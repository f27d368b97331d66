import { expect, it } from "vitest";
import { FairQueue, type Queued } from "../src/execution/executor/fair-queue.ts";

interface Item extends Queued<Item> {}

it("serves a new flow first, but does not let new flows starve a backlog", () => {
  const queue = new FairQueue<Item>();
  for (let i = 0; i < 100; i++) queue.push({ flow: "backlog", next: null });
  const served = Array.from({ length: 20 }, (_, index) => {
    queue.push({ flow: `new${index}`, next: null });
    const item = queue.shift();
    queue.charge(0.25);
    return item?.flow;
  });
  expect(served[0]).toBe("new0");
  expect(served.filter((flow) => flow === "backlog").length).toBeGreaterThanOrEqual(4);
});
