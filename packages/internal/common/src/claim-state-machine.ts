import type { NodeId } from "@octopii/interfaces";
import { shareAcrossCopies } from "./share-across-copies.ts";

const owners = /* @__PURE__ */ shareAcrossCopies(
  "stateMachineOwners.v1",
  () => new WeakMap<object, NodeId>(),
);

/**
 * Runs `open`, which starts node `id` on `machine`. A node replays its log into the machine. An
 * object that another node uses or has used would apply those commands twice, without an error.
 * Each object is therefore accepted once. A failed `open` has applied nothing, and does not count.
 * @param isReusable - Whether the machine resets its state at a start, or resumes from it. The
 *   same node may then restart with it. Two members would still each apply every command to it.
 * @throws {TypeError} if another node has claimed `machine`.
 */
export async function claimStateMachine<Opened>(
  machine: object,
  id: NodeId,
  isReusable: boolean,
  open: () => Promise<Opened>,
): Promise<Opened> {
  const owner = owners.get(machine);
  if (owner !== undefined && (owner !== id || !isReusable)) {
    throw new TypeError(
      "Another node has already used this stateMachine, so it would apply commands twice. Create a new one for each node and each restart.",
    );
  }
  owners.set(machine, id);
  try {
    return await open();
  } catch (error) {
    if (owner === undefined) owners.delete(machine);
    throw error;
  }
}
