// Replaces the process's clocks and random sources, for the test tools. A function that was saved
// before, and OpenSSL's generators of keys and primes, cannot be reached from JavaScript.

/** An object, and the properties that it has while a test tool runs an application's code. */
export type Replacement = readonly [target: object, values: object];

/** Replaces own or inherited properties, and returns a function that restores them. */
export function replaceProperties(replacements: readonly Replacement[]): () => void {
  const originals: [object, string, PropertyDescriptor | undefined][] = [];
  for (const [target, values] of replacements)
    for (const [key, property] of Object.entries(Object.getOwnPropertyDescriptors(values))) {
      originals.push([target, key, Object.getOwnPropertyDescriptor(target, key)]);
      Object.defineProperty(target, key, property);
    }
  return () => {
    for (const [target, key, original] of originals)
      if (original === undefined) Reflect.deleteProperty(target, key);
      else Object.defineProperty(target, key, original);
  };
}

/** Makes every source of the date and time read `now`, in milliseconds since the Unix epoch. */
export function listWallClocks(now: () => number): Replacement[] {
  const RealDate = Date;
  const date = new Proxy(RealDate, {
    apply: () => new RealDate(now()).toString(),
    construct: (_, args, type) => Reflect.construct(RealDate, args.length ? args : [now()], type),
    get: (_, key) => (key === "now" ? now : Reflect.get(RealDate, key)),
  });
  const instant = (): Temporal.Instant => Temporal.Instant.fromEpochMilliseconds(Math.floor(now()));
  const zoned = (zone: Temporal.TimeZoneLike = Temporal.Now.timeZoneId()): Temporal.ZonedDateTime =>
    instant().toZonedDateTimeISO(zone);
  const temporal: Omit<typeof Temporal.Now, "timeZoneId"> = {
    instant,
    zonedDateTimeISO: zoned,
    plainDateTimeISO: (zone) => zoned(zone).toPlainDateTime(),
    plainDateISO: (zone) => zoned(zone).toPlainDate(),
    plainTimeISO: (zone) => zoned(zone).toPlainTime(),
  };
  // Without an argument, these two methods format the current time.
  const formatter = Intl.DateTimeFormat.prototype;
  const { format, formatToParts } = Object.getOwnPropertyDescriptors(formatter);
  const formatMethods = {
    get format(): (time?: number) => string {
      const bound = format.get?.call(this) as (time: number) => string;
      return (time = now()) => bound(time);
    },
    formatToParts(time: number = now()): unknown {
      return formatToParts.value?.call(this, time);
    },
  };
  // Programs add it to `performance.now()` for a more precise time.
  const origin = {
    get timeOrigin(): number {
      return now() - performance.now();
    },
  };
  return [
    [globalThis, { Date: date }],
    // Some builds of Node.js omit Temporal, and the rest of Octopii runs on them.
    [globalThis.Temporal?.Now ?? {}, temporal],
    [formatter, formatMethods],
    [performance, origin],
  ];
}

/** Stops every source of elapsed time at `elapsedMs`. */
export function listMonotonicClocks(elapsedMs: number): Replacement[] {
  const second = 1_000_000_000n;
  const bigint = (): bigint => BigInt(Math.floor(elapsedMs * 1_000)) * 1_000n;
  const hrtime = ([seconds, nanoseconds]: readonly [number, number] = [0, 0]): number[] => {
    const elapsed = bigint() - BigInt(seconds) * second - BigInt(nanoseconds);
    return [Number(elapsed / second), Number(elapsed % second)];
  };
  const uptime = (): number => elapsedMs / 1_000;
  return [
    [performance, { now: () => elapsedMs }],
    [process, { hrtime: Object.assign(hrtime, { bigint }), uptime }],
    [process.getBuiltinModule("node:os"), { uptime }],
  ];
}

/** Makes every source of random values draw from `draw`, which returns that many bytes. */
export function listRandomSources(draw: (size: number) => Uint8Array): Replacement[] {
  const randomBytes = (size: number): Buffer => Buffer.from(draw(size));
  const random = (): number => randomBytes(6).readUIntBE(0, 6) / 2 ** 48;
  const randomInt = (first: number, second?: number): number => {
    const [min, max] = second === undefined ? [0, first] : [first, second];
    return min + Math.floor(random() * (max - min));
  };
  const formatUuid = (digits: string, version: number): string =>
    digits.replace(/(.{8})(.{4})(.{3})(.{3})/, `$1-$2-${version}$3-8$4-`);
  const randomUUID = (): string => formatUuid(randomBytes(15).toString("hex"), 4);
  // RFC 9562 section 5.7: the first 48 bits are the time.
  const randomUUIDv7 = (): string =>
    formatUuid(Date.now().toString(16).padStart(12, "0") + randomBytes(9).toString("hex"), 7);
  const randomFillSync = <Target extends ArrayBufferView | ArrayBuffer>(
    target: Target,
    offset = 0,
    size?: number,
  ): Target => {
    const bytes = ArrayBuffer.isView(target)
      ? new Uint8Array(target.buffer, target.byteOffset, target.byteLength)
      : new Uint8Array(target);
    // Node.js counts the offset and the size in elements.
    const unit = "BYTES_PER_ELEMENT" in target ? Number(target.BYTES_PER_ELEMENT) : 1;
    bytes.set(draw(size === undefined ? bytes.length - offset * unit : size * unit), offset * unit);
    return target;
  };
  const getRandomValues = (view: ArrayBufferView): ArrayBufferView => randomFillSync(view);
  const crypto = process.getBuiltinModule("node:crypto");
  const getBytes = acceptCallback(randomBytes);
  const functions = {
    randomUUID,
    randomUUIDv7,
    randomFillSync,
    randomFill: acceptCallback(randomFillSync),
    randomInt: acceptCallback(randomInt),
    randomBytes: getBytes,
    pseudoRandomBytes: getBytes,
    prng: getBytes,
    rng: getBytes,
  };
  return [
    [Math, { random }],
    // `getRandomValues` of node:crypto calls this one.
    [crypto.webcrypto, { randomUUID, getRandomValues }],
    [crypto, functions],
  ];
}

/** Adds the form of node:crypto in which a last argument receives the result. */
function acceptCallback(compute: (...args: never[]) => unknown): (...args: unknown[]) => unknown {
  return (...args) => {
    const callback = args.at(-1);
    if (typeof callback !== "function") return Reflect.apply(compute, undefined, args);
    return process.nextTick(callback, null, Reflect.apply(compute, undefined, args.slice(0, -1)));
  };
}
