/** The constructor of a subclass adds its private fields to an existing object, and returns it. */
export class Adopter {
  constructor(target: object) {
    // biome-ignore lint/correctness/noConstructorReturn: a subclass adds its field to `target`.
    return target;
  }
}
