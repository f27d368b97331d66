import type { Argument, Directive } from "../../data-driven.ts";
import type { MemberChange } from "./raft.ts";

/** A directive's positional arguments and options. The constructor rejects unknown options. */
export class Arguments {
  readonly words: readonly string[];
  readonly #options: ReadonlyMap<string, readonly string[]>;

  constructor({ command, args }: Pick<Directive, "command" | "args">, known: readonly string[]) {
    const isOption = ({ values }: Argument): boolean => values.length > 0;
    this.words = args.filter((one) => !isOption(one)).map(({ key }) => key);
    this.#options = new Map(args.filter(isOption).map(({ key, values }) => [key, values]));
    for (const key of this.#options.keys())
      if (!known.includes(key)) throw new Error(`${command} has no option ${key}`);
  }

  /** The positional arguments as node ids. */
  get ids(): number[] {
    return this.words.map(parseNatural);
  }

  word(position: number): string {
    const word = this.words[position];
    if (word === undefined) throw new Error(`argument ${position + 1} is missing`);
    return word;
  }

  id(position: number): number {
    return parseNatural(this.word(position));
  }

  has(key: string): boolean {
    return this.#options.has(key);
  }

  list(key: string): number[] {
    return (this.#options.get(key) ?? []).map(parseNatural);
  }

  text(key: string, fallback: string): string {
    return this.#options.get(key)?.join() ?? fallback;
  }

  number(key: string, fallback: number): number {
    const [value] = this.#options.get(key) ?? [];
    return value === undefined ? fallback : parseNatural(value);
  }

  required(key: string): number {
    const [value] = this.#options.get(key) ?? [];
    if (value === undefined) throw new Error(`the option ${key}= is missing`);
    return parseNatural(value);
  }

  flag(key: string): boolean {
    const value = this.text(key, "false");
    if (value !== "true" && value !== "false")
      throw new Error(`${key} must be true or false, but is ${value}`);
    return value === "true";
  }
}

/** Parses a non-negative integer. @throws if `word` is not one. */
export function parseNatural(word: string): number {
  if (!/^\d+$/.test(word)) throw new Error(`${word} is not a number`);
  return Number(word);
}

const changeTypes: Readonly<Record<string, MemberChange["type"]>> = {
  v: "addVoter",
  l: "addLearner",
  r: "removeNode",
  u: "updateNode",
};

/** Parses a directive's input, such as `v1 l2`. @throws if a word is not a change. */
export function parseChanges(input: readonly string[]): MemberChange[] {
  return (input.join(" ").match(/\S+/g) ?? []).map((word) => {
    const type = changeTypes[word.charAt(0)];
    if (type === undefined) throw new Error(`unknown input: ${word}`);
    return { type, nodeId: parseNatural(word.slice(1)) };
  });
}
