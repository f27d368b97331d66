import { checkArgument, checkOptions, createArgumentError, isObject, rule } from "@octopii/common";
import { aHandler } from "./define-handlers.ts";
import type { Leaf } from "./state-types.ts";

/**
 * Converts a typed machine's state to the next version. `defineStateMachine` infers its types.
 * Elsewhere, write `satisfies Migration<typeof oldState>`. A returned state is checked against the
 * next migration's `from`, or else the definition's `state`. If that declaration lacks a field of
 * `from`, as after a rename, the compiler requires all of its fields in the result. To modify the
 * state instead, add the new ones to the type of the parameter, as optional.
 *
 * A stored field that `from` omits is carried over. The migration fails if its result lacks such a
 * field, or one that both declarations have. It also fails if it stores a new `NaN`, or leaves a
 * declared field undefined or as another kind of object.
 */
export interface Migration<From extends object = object> {
  /**
   * The `state` of the previous version's last release. A stored state may be from an earlier
   * release, so it first gets the initial value of each field that it has never had.
   */
  readonly from: From;
  /**
   * Either modifies the state or returns a new one, but not both. Give an arrow function that
   * modifies it a body in braces. To keep only a part that has the state's kind, return
   * `cloneState(part)`. New fields that the result lacks then get their initial values.
   */
  run(state: From): unknown;
}

/** Types the parameter of each `run`. `Froms` has the `from` of each version. */
export type InferredMigrations<Froms> = {
  readonly [Version in keyof Froms]?: {
    readonly from: Froms[Version];
    readonly run: (state: NoInfer<Froms[Version]>) => unknown;
  };
};

/** The type that each of a definition's migrations must also have. */
export type CheckedMigrations<Migrations, State> = {
  readonly [Key in keyof Migrations]: Migrations[Key] extends {
    readonly from: infer From;
    run(state: infer Modified): infer Result;
  }
    ? { run(state: never): Checked<Result, Modified, From, NextState<Migrations, Key, State>> }
    : unknown;
};

type NextState<Migrations, Key, State> = Key extends number
  ? Increment<`${Key}`> extends `${infer Next extends keyof Migrations & number}`
    ? Migrations[Next] extends { readonly from: infer From }
      ? From
      : unknown
    : State
  : unknown;

type Successors = { 0: 1; 1: 2; 2: 3; 3: 4; 4: 5; 5: 6; 6: 7; 7: 8; 8: 9 };

/** Adds one to a decimal number. */
type Increment<Text extends string> = Text extends `${infer Tens}9`
  ? `${Tens extends "" ? 1 : Increment<Tens>}0`
  : {
      [Digit in keyof Successors]: Text extends `${infer Tens}${Digit}`
        ? `${Tens}${Successors[Digit]}`
        : never;
    }[keyof Successors];

/**
 * A result may lack fields of `To`, because later releases add fields. A node cannot distinguish
 * such a field from the forgotten target of a rename, so the compiler rules that out. A result that
 * is no object is ignored, because `run` has then modified its parameter.
 */
type Checked<Result, Modified, From, To> = unknown extends Result
  ? unknown
  : Result extends object
    ? Unless<Forgotten<Result, From, To> | Misspelled<Result, From, To>, Expected<Result, From, To>>
    : Unless<Forgotten<unknown extends Modified ? From : From & Modified, From, To>, Result>;

/** The compiler's error quotes the expected type, which is therefore the text of each problem. */
type Unless<Problem, Otherwise> = [Problem] extends [never] ? Otherwise : Problem;

type Forgotten<Result, From, To> = [Result] extends [To]
  ? never
  : [Lacking<From, To>] extends [never]
    ? never
    : Lacking<To, Result> extends infer Name extends string
      ? `Return the field ${Name}, which may replace a dropped one. To modify the state instead, add it to the parameter's type as optional.`
      : never;

/** Names the required fields of `Value` that `Other` lacks, at any depth. */
type Lacking<Value, Other> = [HasFields<Value>, HasFields<Other>] extends [true, true]
  ? {
      [Key in keyof Value]-?: Key extends keyof Other
        ? Lacking<Value[Key], Other[Key]>
        : undefined extends Value[Key]
          ? never
          : Key & string;
    }[keyof Value]
  : never;

/** A row may keep any property of the old state. */
type Misspelled<Result, From, To> =
  Exclude<Undeclared<Result, To>, Undeclared<From, never>> extends infer Name extends string
    ? `The next version has no property ${Name}.`
    : never;

/** Names the properties that `To` lacks, also in rows. The depth ends a recursive type. */
type Undeclared<Value, To, Depth = 0> = unknown extends Value | To
  ? never
  : Depth extends keyof Successors
    ? Value extends Leaf
      ? never
      : Value extends Iterable<unknown>
        ? Undeclared<ItemOf<Value>, ItemOf<To>, Successors[Depth]>
        : {
            [Key in keyof Value & string]:
              | (string extends Key ? never : [ChildOf<To, Key>] extends [never] ? Key : never)
              | Undeclared<Value[Key], ChildOf<To, Key>, Successors[Depth]>;
          }[keyof Value & string]
    : never;

type ItemOf<Value> =
  Value extends ReadonlyMap<unknown, infer Item>
    ? Item
    : Value extends Iterable<infer Item>
      ? Item
      : Value extends object
        ? Opaque<Value>
        : never;

type ChildOf<Value, Key> = Value extends object
  ? Key extends keyof Value
    ? Value[Key]
    : string extends Key
      ? unknown
      : Opaque<Value>
  : never;

/** `object` and `{}` may contain anything. */
type Opaque<Value> = [keyof Value] extends [never] ? unknown : never;

/** An incomplete object must keep each field of `From`, and have no undeclared one. */
type Expected<Result, From, To> = [Result] extends [Widened<To>]
  ? Result
  : [HasFields<Result>, HasFields<To>, keyof From] extends [true, true, keyof Result]
    ? {
        [Key in keyof Result]: Key extends keyof To
          ? Expected<Result[Key], Key extends keyof From ? From[Key] : unknown, To[Key]>
          : Key extends keyof From
            ? unknown
            : never;
      }
    : Widened<To>;

type HasFields<Value> = Value extends Leaf | Iterable<unknown>
  ? false
  : string extends keyof Value
    ? false
    : number extends keyof Value
      ? false
      : true;

/**
 * The compiler infers the result of `run` before it knows the next declaration, so it takes
 * `"guest"` for a string and a tuple for an array. This widens the declaration in the same way.
 */
type Widened<Value> = Value extends string | number | bigint | boolean
  ? ReturnType<Value["valueOf"]>
  : Value extends Leaf
    ? Value
    : Value extends ReadonlyMap<infer Key, infer Item>
      ? ReadonlyMap<Widened<Key>, Widened<Item>>
      : Value extends ReadonlySet<infer Item>
        ? ReadonlySet<Widened<Item>>
        : Value extends readonly (infer Item)[]
          ? readonly Widened<Item>[]
          : Value extends object
            ? { readonly [Key in keyof Value]: Widened<Value[Key]> }
            : Value;

const aPreviousState = rule("the state of the previous version's last release", isObject);

/** @throws {TypeError} unless each key is a version, and each value has `from` and `run`. */
export function checkMigrations(migrations: object, version: number): void {
  const caller = "defineStateMachine()";
  for (const [key, declared] of Object.entries(migrations)) {
    const name = `migrations[${key}]`;
    if (!/^[1-9]\d*$/.test(key) || Number(key) < 2 || Number(key) > version)
      throw createArgumentError(
        caller,
        `${name} must be for a version from 2 to version (${version}). Its key is the version that it produces`,
      );
    if (typeof declared !== "object" || declared === null)
      throw createArgumentError(
        caller,
        `${name} must declare the state that it reads. Write { from: oldState, run: (state) => { ... } }, and copy oldState from the last release of version ${Number(key) - 1} in version control`,
      );
    checkOptions(caller, declared, { from: aPreviousState, run: aHandler }, name);
    checkArgument(caller, `${name}.from`, declared.from, aPreviousState);
    checkArgument(caller, `${name}.run`, declared.run, aHandler);
  }
}
