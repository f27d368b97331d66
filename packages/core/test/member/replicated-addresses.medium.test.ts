import * as raftServer from "@octopii/raft-server";
import { expect, it } from "vitest";
import { createMembers, kinds } from "./either-kind.ts";

it.each(kinds)("%s connects two replacements that list only a lost member", async (kind) => {
  const { start, run, node, crash, findLeaders, write } = createMembers(kind);
  for (const id of [1, 2, 3]) await start(id);
  const [leader = 0] = await findLeaders();
  for (const old of [1, 2, 3].filter((id) => id !== leader)) {
    const replacement = old + 3;
    await start(replacement, [leader, replacement], true);
    await run(node(leader).add(replacement));
    await run(node(leader).remove(old));
    crash(old);
  }
  expect(await write()).toEqual([1]);
  crash(leader);
  expect(await write()).toEqual([2]);
});

it("does not publish openMember(), whose caller must record the addresses itself", () => {
  expect(Object.keys(raftServer)).not.toContain("openMember");
});
