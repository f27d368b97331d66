import { Immer } from "immer";

const uncloneable = Symbol("draft");
let isInstalled = false;
let isInCommand = false;

/**
 * Runs a command, in which cloning any draft throws. Requires immer's `enableMapSet()`.
 *
 * immer's draft of a Map or a Set is an empty native collection whose methods read the items from
 * elsewhere. `structuredClone` and `v8.serialize` bypass those methods, so the command would commit
 * an empty copy. Each such draft therefore gets one native item that cannot be cloned, and that its
 * methods never show. Drafts of objects and arrays are proxies, which cannot be cloned anyway.
 */
export function withCloneGuard(command: () => unknown): unknown {
  if (!isInstalled) {
    onDraftCreated(new Map(), (draft) => Map.prototype.set.call(draft, uncloneable, null));
    onDraftCreated(new Set(), (draft) => Set.prototype.add.call(draft, uncloneable));
    isInstalled = true;
  }
  isInCommand = true;
  try {
    return command();
  } catch (cause) {
    if ((cause as Error | null)?.name !== "DataCloneError") throw cause;
    throw new TypeError(
      "structuredClone() cannot copy a draft of the state. Use cloneState() of @octopii/core.",
      { cause },
    );
  } finally {
    isInCommand = false;
  }
}

/**
 * immer has no hook for new drafts, so this inserts a constructor above its class for `sample`. The
 * application may share that class, so the drafts that it creates outside a command stay unchanged.
 */
function onDraftCreated(sample: object, listener: (draft: object) => void): void {
  const draftClass = new Immer().createDraft(sample).constructor;
  const Collection = Object.getPrototypeOf(draftClass) as new () => object;
  class GuardedCollection extends Collection {
    constructor() {
      super();
      if (isInCommand) listener(this);
    }
  }
  Object.setPrototypeOf(draftClass, GuardedCollection);
}
