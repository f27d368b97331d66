import { describe, expect, test } from "vitest";
import {
  type ConformanceCase,
  createMemoryKeyValue,
  type MemoryKeyValue,
  testStateMachine,
} from "../../src/conformance/index.js";
import type { StateMachine } from "../../src/index.js";
import { failuresOf, historyOfKeys, verdictOf } from "./fixtures.js";

type Machine = StateMachine<unknown>;

/** A state machine with one bug: what stands in `changed` takes the place of the sound one's. */
function spoiled(sound: MemoryKeyValue, changed: Partial<Machine>): Machine {
  return {
    apply: (commands) => sound.apply(commands),
    snapshot: () => sound.snapshot(),
    restore: (chunks) => sound.restore(chunks),
    ...changed,
  };
}

const casesOf = (
  changes: (sound: MemoryKeyValue) => Partial<Machine>,
): readonly ConformanceCase[] => {
  const create = (): { stateMachine: Machine } => {
    const sound = createMemoryKeyValue();
    return { stateMachine: spoiled(sound, changes(sound)) };
  };
  return testStateMachine("bug", { create, commands: historyOfKeys });
};

async function* cutLate(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
  try {
    yield* chunks;
  } catch {
    // Swallowed: that is the bug.
  }
}

async function* fromTheirBuffers(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, void> {
  for await (const chunk of chunks) yield new Uint8Array(chunk.buffer, 0, chunk.length);
}

let applied = 0;

const bugs: Readonly<
  Record<
    string,
    { readonly changes: (sound: MemoryKeyValue) => Partial<Machine>; readonly seenBy: string }
  >
> = {
  "results depend on something outside": {
    changes: (sound) => ({
      apply: (commands) => sound.apply(commands).map((result) => `${result} ${applied++}`),
    }),
    seenBy: "returns the same results for the same commands",
  },
  "a command is read from the beginning of its buffer": {
    changes: (sound) => ({
      apply: (commands) =>
        sound.apply(
          commands.map((entry) => ({
            ...entry,
            data: new Uint8Array(entry.data.buffer, 0, entry.data.length),
          })),
        ),
    }),
    seenBy: "accepts commands that are views of a larger buffer",
  },
  "a chunk is read from the beginning of its buffer": {
    changes: (sound) => ({ restore: (chunks) => sound.restore(fromTheirBuffers(chunks)) }),
    seenBy: "restores from chunks of any size",
  },
  "results depend on the batch": {
    changes: (sound) => ({
      apply: (commands) => sound.apply(commands).map((result, at) => `${result} ${at}`),
    }),
    seenBy: "returns the same results for any batch size",
  },
  "a command without effect has no result": {
    changes: (sound) => ({
      apply: (commands) => sound.apply(commands).filter((result) => result !== null),
    }),
    seenBy: "returns the same results for the same commands",
  },
  "a command's buffer is used again": {
    changes: (sound) => ({
      apply: (commands) => {
        const results = sound.apply(commands);
        for (const { data } of commands) data.fill(0);
        return results;
      },
    }),
    seenBy: "does not modify commands",
  },
  "the snapshot looks at the state only after a wait": {
    changes: (sound) => ({
      snapshot: async function* () {
        await Promise.resolve();
        yield* sound.snapshot();
      },
    }),
    seenBy: "captures the state at the call, not at the first read",
  },
  "a snapshot's later chunks are of a later state": {
    changes: (sound) => ({
      snapshot: () => {
        const first = sound.snapshot();
        return (async function* () {
          const parts: Uint8Array[] = [];
          for await (const chunk of first) parts.push(chunk);
          const bytes = Buffer.concat(parts);
          const half = bytes.indexOf("\n") + 1;
          yield bytes.subarray(0, half);
          // The rest as it is by now.
          const later: Uint8Array[] = [];
          for await (const chunk of sound.snapshot()) later.push(chunk);
          yield Buffer.concat(later).subarray(half);
        })();
      },
    }),
    seenBy: "applies commands while a snapshot is read",
  },
  "the snapshot lacks something": {
    changes: (sound) => ({
      snapshot: () => {
        const chunks = sound.snapshot();
        return (async function* () {
          for await (const chunk of chunks) yield chunk.subarray(chunk.indexOf(10) + 1);
        })();
      },
    }),
    seenBy: "captures the whole state in a snapshot",
  },
  "chunks are taken for lines": {
    changes: (sound) => ({
      restore: async (chunks) => {
        const lines: Uint8Array[] = [];
        for await (const chunk of chunks) if (chunk.at(-1) === 10) lines.push(chunk);
        await sound.restore(
          (async function* () {
            yield* lines;
          })(),
        );
      },
    }),
    seenBy: "restores from chunks of any size",
  },
  "restore adds to what was there": {
    changes: (sound) => ({
      restore: async (chunks) => {
        const parts: Uint8Array[] = [];
        for await (const chunk of chunks) parts.push(chunk);
        const before: Uint8Array[] = [];
        for await (const chunk of sound.snapshot()) before.push(chunk);
        await sound.restore(
          (async function* () {
            yield* [...before, ...parts];
          })(),
        );
      },
    }),
    seenBy: "replaces the existing state on restore",
  },
  "restore takes what breaks off for the whole": {
    changes: (sound) => ({ restore: (chunks) => sound.restore(cutLate(chunks)) }),
    seenBy: "rejects restore when its data fails, and allows a retry",
  },
  "a restore spoils the snapshot that is being read": {
    changes: (sound) => {
      let restores = 0;
      return {
        snapshot: () => {
          const chunks = sound.snapshot();
          const at = restores;
          return (async function* () {
            for await (const chunk of chunks) {
              yield chunk;
              if (restores !== at) throw new Error("the state is another");
            }
          })();
        },
        restore: (chunks) => {
          restores++;
          return sound.restore(chunks);
        },
      };
    },
    seenBy: "keeps a snapshot valid while its source is restored",
  },
  "a snapshot that was given up blocks the next": {
    changes: (sound) => {
      let isBusy = false;
      return {
        snapshot: () => {
          if (isBusy) throw new Error("busy");
          isBusy = true;
          const chunks = sound.snapshot();
          return (async function* () {
            yield* chunks;
            isBusy = false;
          })();
        },
      };
    },
    seenBy: "lets a snapshot reader stop early",
  },
  "what was restored cannot be taken again": {
    changes: (sound) => {
      let isRestored = false;
      return {
        snapshot: () => {
          if (isRestored) throw new Error("not now");
          return sound.snapshot();
        },
        restore: (chunks) => {
          isRestored = true;
          return sound.restore(chunks);
        },
      };
    },
    seenBy: "snapshots and restores a restored state again",
  },
};

describe("the suite finds the bugs of a StateMachine", () => {
  test("and none in a sound one", async () => {
    expect(await failuresOf(casesOf(() => ({})))).toEqual([]);
  });

  test("and none in one whose snapshot is a generator that copies first", async () => {
    const changes = (sound: MemoryKeyValue): Partial<Machine> => ({
      snapshot: async function* () {
        yield* sound.snapshot();
      },
    });
    expect(await failuresOf(casesOf(changes))).toEqual([]);
  });

  for (const [name, { changes, seenBy }] of Object.entries(bugs)) {
    test(name, async () => {
      expect(await verdictOf(casesOf(changes), seenBy)).toBeInstanceOf(Error);
    });
  }

  test("and refuses to judge by too few commands", () => {
    expect(() =>
      testStateMachine("few", {
        create: () => ({ stateMachine: createMemoryKeyValue() }),
        commands: [],
      }),
    ).toThrow(RangeError);
  });

  test("and asks no snapshots of a state machine that has none", async () => {
    const create = (): { stateMachine: Machine } => {
      const sound = createMemoryKeyValue();
      return { stateMachine: { apply: (commands) => sound.apply(commands) } };
    };
    expect(
      await failuresOf(
        testStateMachine("plain", { create, commands: historyOfKeys, snapshots: false }),
      ),
    ).toEqual([]);
    expect(
      await failuresOf(testStateMachine("plain", { create, commands: historyOfKeys })),
    ).toHaveLength(9);
  });
});
