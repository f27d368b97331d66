import { asClient } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { startCounter } from "../remote/support.ts";
import { take } from "./board.ts";

describe("a remote watch", () => {
  it.each(["crash", "isolate", "cut from its peers"])(
    "has no gap or duplicate when its node fails: %s",
    async (fault) => {
      const { world, connect, leader, follower } = await startCounter({ seed: 3 });
      // Each client picks a random node, so some of them use the one that fails.
      const clients = [1, 2, 3, 4, 5, 6].map(() =>
        take(connect().watch("counts", { afterRevision: 3 }), 20),
      );
      for (let i = 0; i < 20; i++) {
        if (i === 10 && fault === "crash") leader.process.crash();
        if (i === 10 && fault === "isolate") world.network.isolate(`n${leader.id}`);
        if (i === 10 && fault === "cut from its peers")
          for (const id of [1, 2, 3])
            if (id !== leader.id) world.network.cut(`n${leader.id}`, `n${id}`);
        await world.runUntilSettled(follower.node.commands.add({ by: 1 }));
        await world.runFor(50);
      }
      const expected = Array.from({ length: 20 }, (_, i) => ({
        position: expect.any(String),
        modRevision: i + 4,
        key: "n",
        value: i + 1,
      }));
      for (const changes of clients) expect(await world.runUntilSettled(changes)).toEqual(expected);
    },
  );

  it("serves a slow consumer from the history", async () => {
    const { world, connect, leader } = await startCounter({ seed: 4 });
    const slow = connect().watch("blobs", { afterRevision: 0 });
    const fill = (key: number) =>
      world.runUntilSettled(leader.node.commands.fill({ key, bytes: 50_000, resultBytes: 0 }));
    await fill(0);
    await world.runUntilSettled(slow.next());
    for (let key = 1; key <= 20; key++) await fill(key);
    await world.runFor(8_000);
    const keys = (await world.runUntilSettled(take(slow, 20))).map(({ key }) => key);
    expect(keys).toEqual(Array.from({ length: 20 }, (_, i) => i + 1));
  });

  it("fails with typed errors", async () => {
    const { world, connect, run, processes } = await startCounter({
      seed: 5,
      dependencies: () => ({
        authorize: (peer) => peer.name !== "eve",
      }),
    });
    const client = connect();
    expect(await run(client.watch("counts", { afterRevision: 99 }).next())).toMatchObject({
      code: "OCTOPII_STORE_REVISION_UNAVAILABLE",
      details: { currentRevision: 3 },
    });
    expect(await run(client.watch("nope" as never).next())).toMatchObject({
      code: "OCTOPII_UNKNOWN_NAME",
    });
    expect(
      await run(connect([1], asClient("read-only", "eve")).watch("counts").next()),
    ).toMatchObject({ code: "OCTOPII_PERMISSION_DENIED" });
    const closing = connect();
    const closed = closing
      .watch("counts")
      .next()
      .catch((error) => error);
    const stranded = client
      .watch("counts")
      .next()
      .catch((error) => error);
    await world.runFor(500);
    await run(closing.close());
    expect(await closed).toMatchObject({ code: "OCTOPII_CLOSED" });
    for (const process of processes.slice(1)) process.crash();
    expect(await run(stranded)).toMatchObject({ code: "OCTOPII_UNAVAILABLE" });
  });
});
