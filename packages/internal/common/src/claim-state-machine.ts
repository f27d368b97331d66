const claimed = /* @__PURE__ */ new WeakSet<object>();

/**
 * Runs `open`, which starts a node on `machine`. A node replays its log into the state machine. An
 * object that another node uses or has used would apply those commands twice, without an error.
 * Each object is therefore accepted once. A failed `open` has applied nothing, and does not count.
 * @param isReusable - Whether the machine resets its state at a start, or resumes from it.
 * @throws {TypeError} if another node has claimed `machine`.
 */
export async function claimStateMachine<Opened>(
  machine: object,
  isReusable: boolean,
  open: () => Promise<Opened>,
): Promise<Opened> {
  if (claimed.has(machine) && !isReusable) {
    throw new TypeError(
      "Another node has already used this stateMachine, so it would apply commands twice. Create a new one for each node and each restart.",
    );
  }
  claimed.add(machine);
  try {
    return await open();
  } catch (error) {
    claimed.delete(machine);
    throw error;
  }
}
