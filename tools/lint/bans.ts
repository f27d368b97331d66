/** The APIs that library code must not use, and their replacements (invariant: injected I/O). */

/** An API that may be used only in an `adapters/` folder. */
export interface Ban {
  /** The name used in findings and in an {@link Exception}. */
  readonly id: string;
  /** What to use instead. */
  readonly instead: string;
  /** Global names that may not be read at all. */
  readonly globals?: readonly string[];
  /**
   * Members of globals, such as `Math.random`. Using the object itself as a value is also reported.
   */
  readonly members?: Readonly<Record<string, MemberRule>>;
  /** Modules that may not be imported at all, without their `node:`. */
  readonly modules?: readonly string[];
  /** Modules that allow only some named imports. */
  readonly names?: Readonly<Record<string, MemberRule>>;
}

/** A deny list or an allow pattern for the members of an object or module. */
export type MemberRule = { readonly denied: readonly string[] } | { readonly allowed: RegExp };

/** Exempts one package from one ban. */
export interface Exception {
  readonly packageFolder: string;
  readonly ban: string;
  readonly reason: string;
}

/** All bans. tools/lint/test/lint.test.ts contains a violation of each. */
export const bans: readonly Ban[] = [
  { id: "date", instead: "Clock.wallTime() from @octopii/interfaces", globals: ["Date"] },
  {
    id: "intl",
    instead: "Clock.wallTime() and plain numbers (format() without an argument reads the clock)",
    globals: ["Intl"],
  },
  {
    id: "performance",
    instead: "Clock.now() from @octopii/interfaces",
    globals: ["performance"],
    modules: ["perf_hooks"],
  },
  {
    id: "math-random",
    instead: "Random.uint32() from @octopii/interfaces",
    members: { Math: { denied: ["random"] } },
  },
  {
    id: "timers",
    instead: "Scheduler.setTimer() from @octopii/interfaces",
    globals: ["setTimeout", "setInterval"],
    modules: ["timers", "timers/promises"],
  },
  {
    id: "event-loop",
    instead: "Scheduler.nextTurn() from @octopii/interfaces",
    globals: ["setImmediate", "queueMicrotask", "MessageChannel", "BroadcastChannel"],
  },
  {
    id: "abort-timeout",
    instead: "an AbortController that Scheduler.setTimer() aborts",
    members: { AbortSignal: { denied: ["timeout"] } },
  },
  {
    id: "process",
    instead:
      "an option, Scheduler.nextTurn(), Clock.now() or Logger; only the CLI reads the environment",
    members: { process: { allowed: /^(arch|platform|version|versions)$/ } },
    modules: ["process"],
  },
  {
    id: "global-object",
    instead: "the global's own name, so that the other bans apply",
    globals: ["globalThis", "global", "self"],
  },
  {
    id: "crypto-random",
    instead: "Random.bytes() from @octopii/interfaces",
    names: {
      crypto: {
        denied: [
          ...[
            "randomBytes",
            "randomFill",
            "randomFillSync",
            "randomInt",
            "randomUUID",
            "randomUUIDv7",
            "getRandomValues",
          ],
          ...[
            "generateKey",
            "generateKeySync",
            "generateKeyPair",
            "generateKeyPairSync",
            "generatePrime",
            "generatePrimeSync",
          ],
          ...[
            "createECDH",
            "createDiffieHellman",
            "createDiffieHellmanGroup",
            "getDiffieHellman",
            "Certificate",
          ],
        ],
      },
    },
  },
  {
    id: "crypto-asynchronous",
    instead: "the synchronous form (scryptSync, pbkdf2Sync, hkdfSync), or an injected dependency",
    names: { crypto: { denied: ["scrypt", "pbkdf2", "hkdf", "checkPrime", "argon2"] } },
  },
  {
    id: "webcrypto",
    instead: "node:crypto's synchronous hashes and the Random interface",
    globals: ["crypto", "Crypto", "SubtleCrypto", "CryptoKey"],
    names: { crypto: { denied: ["webcrypto", "subtle"] } },
  },
  {
    id: "zlib",
    instead: "the synchronous form (deflateRawSync)",
    globals: ["CompressionStream", "DecompressionStream"],
    names: { zlib: { allowed: /^(\w+Sync|constants|crc32)$/ } },
  },
  {
    id: "files",
    instead: "the FileSystem interface from @octopii/interfaces",
    modules: ["fs", "fs/promises", "sqlite"],
  },
  {
    id: "network",
    instead: "the Transport interface from @octopii/interfaces",
    globals: ["fetch", "WebSocket", "EventSource"],
    modules: ["dgram", "net", "tls", "http", "https", "http2", "dns", "dns/promises"],
  },
  {
    id: "console",
    instead: "the Logger interface from @octopii/interfaces",
    globals: ["console"],
    modules: ["console", "tty", "readline", "repl"],
  },
  {
    id: "machine",
    instead: "an option, or an adapter",
    modules: [
      "child_process",
      "cluster",
      "inspector",
      "module",
      "os",
      "v8",
      "vm",
      "wasi",
      "worker_threads",
    ],
  },
  {
    id: "garbage-collector",
    instead: "an explicit close(), because garbage collection is not deterministic",
    globals: ["WeakRef", "FinalizationRegistry"],
  },
  {
    id: "blocking",
    instead: "Scheduler and promises",
    members: { Atomics: { denied: ["wait", "waitAsync"] } },
  },
  { id: "require", instead: "import", globals: ["require"] },
];

/** The exemptions. Code in an `adapters/` folder is always exempt. */
export const exceptions: readonly Exception[] = [
  {
    packageFolder: "certificates",
    ban: "webcrypto",
    reason: "@peculiar/x509 signs and verifies only through Web Crypto",
  },
  {
    packageFolder: "certificates",
    ban: "date",
    reason: "@peculiar/x509 represents validity as Date objects; the clock is still injected",
  },
  {
    packageFolder: "rpc",
    ban: "date",
    reason: "the CBOR codec encodes and decodes Date values; the clock is still injected",
  },
];

/** Packages that are exempt from every ban, with the reason. */
export const exemptPackages: Readonly<Record<string, string>> = {
  system: "implements the interfaces on Node.js",
  cli: "a program that reads the environment, prints, and starts processes",
};
