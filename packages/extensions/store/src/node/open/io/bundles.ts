import { createCallers } from "../../../definition/callers.ts";
import type { OpenedStore } from "../../../definition/opened-store.ts";
import type { Application } from "./candidate.ts";
import type { SharedStore } from "./shared-store.ts";

/** The code that one bundle has loaded last. */
interface Bundle {
  readonly store: OpenedStore;
  application: Application;
  /** The number of edits when its code was last known to be current; null once replaced. */
  edits: number | null;
}

/**
 * Decides whose code a store runs during development. A framework such as Next.js loads the
 * definition in several bundles of one process, and the bundle that loaded it last normally wins.
 *
 * Next.js reloads a bundle only for a request, and only if its code differs. Suppose that bundle A
 * loads an edit, the edit is undone, and the next request goes to bundle B. B is current without a
 * reload, so the node would keep running the undone edit. A bundle that is used after another's
 * edit therefore restarts the node with its own code. It does so only once per edit, so that two
 * current bundles do not keep restarting it.
 */
export class Bundles {
  readonly shared: SharedStore;
  readonly #bundles = new WeakMap<object, Bundle>();
  #newest: Bundle | undefined;
  #edits = 0;

  constructor(shared: SharedStore) {
    this.shared = shared;
  }

  /** @param copy - Identifies a bundled copy of this package. */
  load(copy: object, application: Application): OpenedStore {
    const known = this.#bundles.get(copy);
    if (known?.application.definition === application.definition) return known.store;
    if (known !== undefined) this.#edits++;
    const bundle: Bundle = known ?? {
      application,
      edits: 0,
      store: this.#observe(() => this.#use(bundle)),
    };
    this.#newest = Object.assign(bundle, { application, edits: this.#edits });
    this.#bundles.set(copy, bundle);
    this.shared.reload(application);
    return bundle.store;
  }

  /** Also observes each call, because a module may keep `store.commands` or one of its methods. */
  #observe(onUse: () => void): OpenedStore {
    const { store } = this.shared;
    const wrap = (methods: object): object =>
      createCallers((name, input, options) => {
        onUse();
        return Reflect.get(methods, name)(input, options);
      });
    const [commands, queries, live] = [store.commands, store.queries, store.live].map(wrap);
    return new Proxy({ ...store, commands, queries, live } as typeof store, {
      get(target, name) {
        onUse();
        return Reflect.get(target, name);
      },
    });
  }

  #use(bundle: Bundle): void {
    if (bundle.edits === this.#edits) return;
    // The caller may be a leftover timer of old code, so the newest bundle must take the node back
    // at its next use.
    if (this.#newest !== undefined) this.#newest.edits = null;
    bundle.edits = this.#edits;
    this.shared.reload(bundle.application);
  }
}
