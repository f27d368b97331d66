import { expect, it } from "vitest";
import { encodeKey } from "../../../packages/extensions/store/src/data/encoding/keys.ts";
import { memoryEngine } from "../../../packages/extensions/store/src/data/engine/memory-engine.ts";
import { encodeEntry } from "../../../packages/extensions/store/src/data/machine/entry.ts";
import {
  headKey,
  StoreMachine,
} from "../../../packages/extensions/store/src/data/machine/store-machine.ts";
import { lmdbEngine } from "../../../packages/extensions/store-lmdb/src/index.ts";
import { systemClock, systemScheduler } from "../../../packages/internal/system/src/index.ts";
import { testStateMachine } from "../../../packages/testkit/simulator/src/machine-test/test-state-machine.ts";

it.each([
  ["memory", memoryEngine],
  ["LMDB", lmdbEngine],
])("keeps the state machine contract on the %s engine", async (_name, createEngine) => {
  let revision = 0;
  const { rejected } = await testStateMachine({
    commands: 60,
    create: () =>
      new StoreMachine("test", createEngine(), { clock: systemClock, scheduler: systemScheduler }),
    write(target, random) {
      if (random.chance(1, 10)) return target.propose(random.bytes(5));
      const predecessor = revision === 0 ? "" : `${revision}`;
      const value = random.chance(1, 4) ? undefined : random.bytes(50);
      const writes = [{ key: encodeKey("t", random.below(20)), value }];
      const transactions = [{ revision: ++revision, writes }];
      return target.propose(
        encodeEntry({ id: `${revision}`, predecessor, time: 1, requests: [0, 0], transactions }),
      );
    },
    read: (_target, { rows, head }) => [
      head,
      [...rows.range("", "\xff", false)].filter(([key]) => key !== headKey),
    ],
  });
  expect(rejected).toBeGreaterThan(0);
});
