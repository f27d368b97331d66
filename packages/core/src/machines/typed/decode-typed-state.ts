import { cloneState } from "@octopii/typed-state";
import { decodeSnapshot } from "./stored-format.ts";

/**
 * Decodes a typed machine's snapshot to plain data, as `octopii data export` does. `state` is null
 * before the first entry. `fields` maps each property of the initial state to a map of its own.
 * @throws if the snapshot is malformed, or `STATE_MACHINE_MISMATCH` if it has another format.
 */
export async function decodeTypedState(
  chunks: AsyncIterable<Uint8Array>,
): Promise<{ state: object | null; version: number; fields: ReadonlyMap<string, unknown> }> {
  const { root } = await decodeSnapshot(chunks);
  const { version, fields } = root.schema;
  return { state: cloneState(root.state), version, fields };
}
