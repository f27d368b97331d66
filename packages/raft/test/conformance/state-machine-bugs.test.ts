import { describe, expect, test } from "vitest";
import {
  type ConformanceCase,
  createMemoryKeyValue,
  type MemoryKeyValue,
  testStateMachine,
} from "../../src/conformance/index.js";
import type { StateMachine } from "../../src/index.js";
import { keyValueCommands, listFailures, runCase } from "./fixtures.js";

type Machine = StateMachine<unknown>;

/** Injects a bug: the methods in `changed` replace those of the correct state machine. */
function withBug(original: MemoryKeyValue, changed: Partial<Machine>): Machine {
  return {
    apply: (commands) => original.apply(commands),
    snapshot: () => original.snapshot(),
    restore: (chunks) => original.restore(chunks),
    ...changed,
  };
}

const createCases = (
  changes: (original: MemoryKeyValue) => Partial<Machine>,
): readonly ConformanceCase[] => {
  const create = (): { stateMachine: Machine } => {
    const original = createMemoryKeyValue();
    return { stateMachine: withBug(original, changes(original)) };
  };
  return testStateMachine("bug", { create, commands: keyValueCommands });
};

async function* swallowErrors(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, void> {
  try {
    yield* chunks;
  } catch {
    // Swallowing the error is the injected bug.
  }
}

async function* ignoreByteOffset(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, void> {
  for await (const chunk of chunks) yield new Uint8Array(chunk.buffer, 0, chunk.length);
}

let applied = 0;

const bugs: Readonly<
  Record<
    string,
    {
      readonly changes: (original: MemoryKeyValue) => Partial<Machine>;
      readonly detectedBy: string;
    }
  >
> = {
  "results that depend on external state": {
    changes: (original) => ({
      apply: (commands) => original.apply(commands).map((result) => `${result} ${applied++}`),
    }),
    detectedBy: "returns the same results for the same commands",
  },
  "ignoring the byteOffset of a command": {
    changes: (original) => ({
      apply: (commands) =>
        original.apply(
          commands.map((entry) => ({
            ...entry,
            data: new Uint8Array(entry.data.buffer, 0, entry.data.length),
          })),
        ),
    }),
    detectedBy: "accepts commands that are views of a larger buffer",
  },
  "ignoring the byteOffset of a chunk": {
    changes: (original) => ({ restore: (chunks) => original.restore(ignoreByteOffset(chunks)) }),
    detectedBy: "restores from chunks of any size",
  },
  "results that depend on the batch size": {
    changes: (original) => ({
      apply: (commands) => original.apply(commands).map((result, at) => `${result} ${at}`),
    }),
    detectedBy: "returns the same results for any batch size",
  },
  "omitting the result of a command that has no effect": {
    changes: (original) => ({
      apply: (commands) => original.apply(commands).filter((result) => result !== null),
    }),
    detectedBy: "returns the same results for the same commands",
  },
  "overwriting the buffer of a command": {
    changes: (original) => ({
      apply: (commands) => {
        const results = original.apply(commands);
        for (const { data } of commands) data.fill(0);
        return results;
      },
    }),
    detectedBy: "does not modify commands",
  },
  "a snapshot that captures the state only after an await": {
    changes: (original) => ({
      snapshot: async function* () {
        await Promise.resolve();
        yield* original.snapshot();
      },
    }),
    detectedBy: "captures the state at the call, not at the first read",
  },
  "a snapshot whose later chunks come from a later state": {
    changes: (original) => ({
      snapshot: () => {
        const first = original.snapshot();
        return (async function* () {
          const parts: Uint8Array[] = [];
          for await (const chunk of first) parts.push(chunk);
          const bytes = Buffer.concat(parts);
          const half = bytes.indexOf("\n") + 1;
          yield bytes.subarray(0, half);
          // The remaining bytes come from the current state.
          const later: Uint8Array[] = [];
          for await (const chunk of original.snapshot()) later.push(chunk);
          yield Buffer.concat(later).subarray(half);
        })();
      },
    }),
    detectedBy: "applies commands while a snapshot is read",
  },
  "an incomplete snapshot": {
    changes: (original) => ({
      snapshot: () => {
        const chunks = original.snapshot();
        return (async function* () {
          for await (const chunk of chunks) yield chunk.subarray(chunk.indexOf(10) + 1);
        })();
      },
    }),
    detectedBy: "captures the whole state in a snapshot",
  },
  "a restore that assumes one line per chunk": {
    changes: (original) => ({
      restore: async (chunks) => {
        const lines: Uint8Array[] = [];
        for await (const chunk of chunks) if (chunk.at(-1) === 10) lines.push(chunk);
        await original.restore(
          (async function* () {
            yield* lines;
          })(),
        );
      },
    }),
    detectedBy: "restores from chunks of any size",
  },
  "a restore that merges with the existing state": {
    changes: (original) => ({
      restore: async (chunks) => {
        const parts: Uint8Array[] = [];
        for await (const chunk of chunks) parts.push(chunk);
        const before: Uint8Array[] = [];
        for await (const chunk of original.snapshot()) before.push(chunk);
        await original.restore(
          (async function* () {
            yield* [...before, ...parts];
          })(),
        );
      },
    }),
    detectedBy: "replaces the existing state on restore",
  },
  "a restore that accepts truncated data": {
    changes: (original) => ({ restore: (chunks) => original.restore(swallowErrors(chunks)) }),
    detectedBy: "rejects restore when its data fails, and allows a retry",
  },
  "a restore that invalidates a snapshot being read": {
    changes: (original) => {
      let restores = 0;
      return {
        snapshot: () => {
          const chunks = original.snapshot();
          const at = restores;
          return (async function* () {
            for await (const chunk of chunks) {
              yield chunk;
              if (restores !== at) throw new Error("the state has changed");
            }
          })();
        },
        restore: (chunks) => {
          restores++;
          return original.restore(chunks);
        },
      };
    },
    detectedBy: "keeps a snapshot valid while its source is restored",
  },
  "an abandoned snapshot that blocks the next one": {
    changes: (original) => {
      let isBusy = false;
      return {
        snapshot: () => {
          if (isBusy) throw new Error("busy");
          isBusy = true;
          const chunks = original.snapshot();
          return (async function* () {
            yield* chunks;
            isBusy = false;
          })();
        },
      };
    },
    detectedBy: "lets a snapshot reader stop early",
  },
  "a restored state that cannot be snapshotted": {
    changes: (original) => {
      let isRestored = false;
      return {
        snapshot: () => {
          if (isRestored) throw new Error("not now");
          return original.snapshot();
        },
        restore: (chunks) => {
          isRestored = true;
          return original.restore(chunks);
        },
      };
    },
    detectedBy: "snapshots and restores a restored state again",
  },
};

describe("testStateMachine", () => {
  test("passes a correct implementation", async () => {
    expect(await listFailures(createCases(() => ({})))).toEqual([]);
  });

  test("passes a snapshot generator that copies the state before it yields", async () => {
    const changes = (original: MemoryKeyValue): Partial<Machine> => ({
      snapshot: async function* () {
        yield* original.snapshot();
      },
    });
    expect(await listFailures(createCases(changes))).toEqual([]);
  });

  for (const [name, { changes, detectedBy }] of Object.entries(bugs)) {
    test(`detects ${name}`, async () => {
      expect(await runCase(createCases(changes), detectedBy)).toBeInstanceOf(Error);
    });
  }

  test("rejects too few commands", () => {
    expect(() =>
      testStateMachine("few", {
        create: () => ({ stateMachine: createMemoryKeyValue() }),
        commands: [],
      }),
    ).toThrow(RangeError);
  });

  test("skips the snapshot cases when snapshots is false", async () => {
    const create = (): { stateMachine: Machine } => {
      const original = createMemoryKeyValue();
      return { stateMachine: { apply: (commands) => original.apply(commands) } };
    };
    expect(
      await listFailures(
        testStateMachine("plain", { create, commands: keyValueCommands, snapshots: false }),
      ),
    ).toEqual([]);
    expect(
      await listFailures(testStateMachine("plain", { create, commands: keyValueCommands })),
    ).toHaveLength(9);
  });
});
