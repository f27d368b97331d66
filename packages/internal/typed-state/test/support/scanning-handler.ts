import { isObject } from "@octopii/common";
import type { SeededRandom } from "@octopii/testing";
import { maxNativeSize } from "../../src/state/stored-value.ts";
import { RandomHandler } from "./random-handler.ts";

/** Few keys, so that the steps of a command often reach the same objects. */
const keyCount = 3;

/** Scans a small, deep state, and moves and aliases many objects that it otherwise only reads. */
export class ScanningHandler extends RandomHandler {
  readonly #random: SeededRandom;

  constructor(random: SeededRandom) {
    super(random);
    this.#random = random;
  }

  override createState(): object {
    return { 0: this.#createValue(4), 1: this.#createValue(3), 2: this.#createValue(3) };
  }

  override runCommand(state: object): void {
    const random = this.#random;
    const held = [state];
    for (let left = random.between(4, 30); left > 0; left--) {
      const target = random.pick(held);
      const index = random.below(keyCount);
      const other = random.pick(held);
      if (target instanceof Date) target.setTime(index);
      else if (target instanceof Uint8Array) target.fill(index);
      else if (random.chance(2, 3)) {
        const child = random.chance(1, 3) ? scan(target)[index] : get(target, index);
        this.trace.push(isObject(child) ? `held ${held.indexOf(child)}` : String(child));
        if (isObject(child)) held.push(child, child);
      } else if (other !== state && other !== target && random.chance(3, 5))
        this.#set(target, index, random.chance(1, 3) ? { 0: other } : other);
      else if (target !== state && random.chance(1, 2)) remove(target, index);
      else this.#set(target, index, this.#createValue(2));
    }
  }

  #createValue(depth: number): unknown {
    const random = this.#random;
    const number = random.below(keyCount);
    const bytes = random.chance(1, 4) ? [Buffer.of(number), Uint8Array.of(number)] : [];
    if (depth === 0 || random.chance(1, 6))
      return random.pick([number, number, new Date(number), ...bytes]);
    const length = depth === 2 && random.chance(1, 12) ? maxNativeSize + 1 : keyCount;
    const items = Array.from({ length }, () => this.#createValue(depth - 1));
    return random.pick([items, Object.fromEntries(items.entries()), new Map(items.entries())]);
  }

  #set(target: object, index: number, value: unknown): void {
    if (target instanceof Map) target.set(index, value);
    else if (Array.isArray(target)) target.splice(index, this.#random.below(2), value);
    else Reflect.set(target, index, value);
  }
}

const scan = (target: object): unknown[] =>
  target instanceof Map || Array.isArray(target) ? [...target.values()] : Object.values(target);

const get = (target: object, index: number): unknown =>
  target instanceof Map ? target.get(index) : Reflect.get(target, index);

function remove(target: object, index: number): void {
  if (target instanceof Map) target.delete(index);
  else if (Array.isArray(target)) target.length = Math.min(target.length, index);
  else Reflect.deleteProperty(target, index);
}
