import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { decodeText, encodeText, type Format, packMessages, unpackMessages } from "./fixture.ts";
import { assertSame } from "./new-values.ts";

/** One value and its encoding. */
export interface Sample {
  encode(): Uint8Array;
  /** Throws unless the bytes decode to the value. */
  verify(bytes: Uint8Array): void | Promise<void>;
}

/** The encoder must keep producing the recorded bytes, because older peers read them. */
export function createSample<T>(
  value: T,
  codec: { encode(value: T): Uint8Array; decode(bytes: Uint8Array): unknown },
): Sample {
  return {
    encode: () => codec.encode(value),
    verify(bytes) {
      assertSame(codec.decode(bytes), value);
      assert.deepEqual(new Uint8Array(codec.encode(value)), bytes);
    },
  };
}

/** Named constants. Later versions may add names. */
export function createConstants(constants: Readonly<Record<string, unknown>>): Sample {
  return {
    encode: () => encodeText(JSON.stringify(constants)),
    verify(bytes) {
      for (const [name, value] of Object.entries(JSON.parse(decodeText(bytes))))
        assert(
          isDeepStrictEqual(constants[name], value),
          `${name} must be ${JSON.stringify(value)}`,
        );
    },
  };
}

/** A format that consists of named samples. Later versions may add samples. */
export function defineSamples(samples: Readonly<Record<string, Sample>>): Format {
  return {
    record: async () =>
      packMessages(new Map(Object.entries(samples).map(([name, one]) => [name, one.encode()]))),
    async verify(files) {
      for (const [name, bytes] of unpackMessages(files)) {
        const sample = samples[name];
        assert(sample, `The recorded message "${name}" has no sample.`);
        try {
          await sample.verify(bytes);
        } catch (cause) {
          throw new Error(`The format of "${name}" has changed.`, { cause });
        }
      }
    },
  };
}
