import {
  cloneState,
  type Restorable,
  type StateMachine,
} from "../../../../packages/core/src/index.ts";
import { absent } from "../../../../packages/internal/typed-state/src/index.ts";
import { PartJoiner } from "../../../../packages/internal/typed-state/src/state/snapshot-parts.ts";
import { cborCodec } from "../../../../packages/rpc/src/index.ts";

const partCodec = cborCodec({ trusted: true, opaqueTemporal: true });

/** Reads the replicated state from a snapshot, because a query needs code of the same version. */
export function readState(machine: StateMachine): unknown {
  const { chunks } = (machine as Restorable).snapshot() as { chunks: Iterable<Uint8Array> };
  const joiner = new PartJoiner();
  // The first two chunks are the header and the schema. The next ones are each a u32 and a part,
  // and any others hold idempotency keys.
  for (const chunk of [...chunks].slice(2))
    if (joiner.value === absent) joiner.add(partCodec.decode(chunk.subarray(4)));
  return cloneState(joiner.value);
}
