/** The entries, snapshots and calls of `defineStateMachine`. */
import assert from "node:assert/strict";
import {
  decodeCall,
  decodeResult,
  encodeCall,
  encodeFailure,
  encodeResult,
} from "../../../packages/core/src/machines/typed/call-codec.js";
import { hashState } from "../../../packages/core/src/machines/typed/hash-state.js";
import { ReplicatedState } from "../../../packages/core/src/machines/typed/replicated-state.js";
import { findDelta } from "../../../packages/core/src/machines/typed/state-delta.js";
import {
  decodeSnapshot,
  type Effect,
  emptyRoot,
  encodeEntry,
  encodeSnapshot,
  type Root,
} from "../../../packages/core/src/machines/typed/stored-format.js";
import { encodeRejection } from "../../../packages/core/src/protocol/encode-rejection.js";
import { Rejection } from "../../../packages/core/src/types/state-machine.js";
import type { Format } from "../fixture.js";
import { createConstants, createSample, defineSamples, type Sample } from "../samples.js";

const position = 2 ** 40 + 7;
const [ada, bob] = [{ name: "ada" }, { name: "bob" }];
const before: Root = {
  state: {
    users: new Map([
      [1, ada],
      [2, bob],
    ]),
    queue: [ada, bob, { name: "eve", age: 1 }],
    tags: new Set(["a", "b"]),
    owner: ada,
  },
  schema: { version: 1, fields: new Map([["owner", new Map([["name", new Map()]])]]) },
};
/** Has removed, added, renamed and reordered keys, and moved and changed items. */
const after: Root = {
  state: {
    users: new Map([
      [2, bob],
      [1, ada],
    ]),
    queue: [bob, { name: "eve", age: 2 }],
    tags: new Set(["b", "c"]),
    admin: ada,
    values: [1.5, 2n ** 60n, true, null, undefined],
  },
  schema: { version: 2, fields: new Map([["tags", new Map()]]) },
};

/** An entry whose bytes must not change. `check` applies it to a replica in the state `base`. */
function createEntry(
  base: Root,
  effect: Effect,
  check: (replica: ReplicatedState, entry: Uint8Array) => void,
): Sample {
  return {
    encode: () => encodeEntry(position, effect),
    verify(bytes) {
      assert.deepEqual(new Uint8Array(encodeEntry(position, effect)), bytes);
      const replica = new ReplicatedState();
      replica.restore(encodeSnapshot(position, base));
      check(replica, bytes);
    },
  };
}

function createChange(base: Root, root: Root): Sample {
  const schema = root.schema === base.schema ? null : root.schema;
  const effect: Effect = [findDelta(base.state, root.state), encodeResult("done"), schema];
  return createEntry(base, effect, (replica, entry) => {
    assert.equal(decodeResult(replica.apply(entry)), "done");
    // Unlike deep equality, the bytes show the order of keys.
    assert.deepEqual(replica.snapshot(), encodeSnapshot(position + 1, root));
  });
}

const createRejection = (rejection: Rejection): Sample =>
  createEntry(before, encodeRejection(rejection), (replica, entry) =>
    assert.throws(() => replica.apply(entry), rejection),
  );

const createSnapshot = (root: Root): Sample =>
  createSample(
    { position, root },
    { encode: () => encodeSnapshot(position, root), decode: decodeSnapshot },
  );

const callCodec = { encode: encodeCall, decode: decodeCall };
const failure = { code: "OCTOPII_CORE_HANDLER_FAILED", message: "A bug." } as const;

export const typedMachine: Format = defineSamples({
  "first entry": createChange(emptyRoot, before),
  "command entry": createChange(before, { ...after, schema: before.schema }),
  "entry without changes": createChange(before, before),
  "migration entry": createChange(before, after),
  "rejection entry": createRejection(new Rejection("Sold out.")),
  "rejection entry with a code": createRejection(
    new Rejection("Sold out.", { code: "SOLD_OUT", data: { left: 0 } }),
  ),
  snapshot: createSnapshot(after),
  "empty snapshot": createSnapshot(emptyRoot),
  digests: createConstants({ state: hashState(after.state), schema: hashState(after.schema) }),
  call: createSample({ name: "add", input: ada, release: { version: 3, number: 7 } }, callCodec),
  "call for the names": createSample({ name: null, input: undefined, release: null }, callCodec),
  result: createSample(ada, { encode: encodeResult, decode: decodeResult }),
  failure: {
    encode: () => encodeFailure(failure.code, failure.message),
    verify(bytes) {
      assert.throws(() => decodeResult(bytes), failure);
      assert.deepEqual(new Uint8Array(this.encode()), bytes);
    },
  },
});
