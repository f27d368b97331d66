import { expect, it } from "vitest";
import type { StateMachine } from "../../src/index.js";
import { Group, set } from "./group.js";

it("resets once, and applies no command until the first snapshot is stored", async () => {
  const calls: string[] = [];
  const { promise: canFinish, resolve: finish } = withResolver();
  async function* chunks() {
    await canFinish;
    yield Uint8Array.of(0);
  }
  const stateMachine: StateMachine<null> = {
    apply(commands) {
      calls.push("apply");
      return commands.map(() => null);
    },
    // A view does not hold back commands by itself.
    snapshot: () => ({ chunks: chunks() }),
    async restore(source) {
      for await (const _ of source) calls.push("restore");
    },
    reset: () => void calls.push("reset"),
  };
  const dependencies = () => ({ stateMachine });
  const group = await Group.open({ voters: [1], options: { trailingEntries: 0 }, dependencies });
  const { node } = await group.elect(1);
  const proposal = node.propose(set("key"));
  await group.advance(100);
  expect(calls).toEqual(["reset"]);
  finish();
  await group.waitFor(proposal);
  await group.advance(100);
  expect(node.status()).toMatchObject({ snapshotIndex: 1, compactedIndex: 0 });
  await group.waitFor(node.close());
  await group.start(1, {}, dependencies);
  await group.elect(1);
  await group.advance(100);
  expect(calls).toEqual(["reset", "apply", "restore", "apply"]);
});

function withResolver() {
  let resolve = (): void => undefined;
  const promise = new Promise<void>((given) => {
    resolve = given;
  });
  return { promise, resolve };
}
