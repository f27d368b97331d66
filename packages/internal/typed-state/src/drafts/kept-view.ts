import { Adopter } from "../state/adopter.ts";

/**
 * Constructing one makes a stored object keep what queries see of it. A private field is hidden
 * from all other code, is faster than a `WeakMap`, and takes no memory until a query needs it.
 */
export class KeptView extends Adopter {
  readonly #view: object;

  constructor(stored: object, view: object) {
    super(stored);
    this.#view = view;
  }

  static find(stored: object): object | undefined {
    return #view in stored ? stored.#view : undefined;
  }
}
