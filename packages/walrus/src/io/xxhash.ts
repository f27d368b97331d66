import { readFile } from "node:fs/promises";
import openPublicXxhash from "xxhash-wasm";

/** xxHash64 over a memory that the caller fills. Addresses are offsets into that memory. */
export interface Xxhash {
  /** Never reallocated, so views of it stay valid. */
  readonly memory: Uint8Array;
  /** Hashes a range of the memory. The 64-bit result may be signed or unsigned. */
  readonly hash: (at: number, length: number, seed: bigint) => bigint;
  /** Starts an incremental hash. Several can be in progress at once. */
  readonly start: (seed: bigint) => RunningXxhash;
}

/** An incremental hash. */
export interface RunningXxhash {
  update(at: number, length: number): void;
  /** The 64-bit result may be signed or unsigned. */
  digest(): bigint;
}

/** The exports of the WebAssembly module. */
interface CompiledXxhash {
  readonly mem: { readonly buffer: ArrayBuffer; grow(pages: number): number };
  xxh64(at: number, length: number, seed: bigint): bigint;
  /** Initializes only the seed-dependent words of the state at address `state`. */
  init64(state: number, seed: bigint): void;
  update64(state: number, at: number, length: number): void;
  digest64(state: number): bigint;
}

/** TypeScript declares this global only in its browser libraries. */
declare const WebAssembly: {
  instantiate(code: Uint8Array): Promise<{ readonly instance: { readonly exports: unknown } }>;
};

const pageBytes = 64 * 1024;
/** The size of an incremental hash's state. The start of the memory is reserved for one. */
export const stateBytes = 88;

/**
 * Loads the WebAssembly module of xxhash-wasm and exposes its memory. The package's JavaScript
 * wrapper copies each input, which costs more than hashing a record of a few hundred bytes. The
 * wrapper is the fallback when the `.wasm` file cannot be found, as in a bundled program.
 */
export async function openXxhash(memoryBytes: number): Promise<Xxhash> {
  const code = await readWasmFile();
  return code === null ? openFallback(memoryBytes) : openCompiled(code, memoryBytes);
}

async function readWasmFile(): Promise<Uint8Array | null> {
  try {
    const { findWasmFile } = await import("./find-wasm-file.ts");
    return await readFile(findWasmFile());
  } catch {
    return null;
  }
}

async function openCompiled(code: Uint8Array, memoryBytes: number): Promise<Xxhash> {
  const { instance } = await WebAssembly.instantiate(code);
  const { mem, xxh64, init64, update64, digest64 } = instance.exports as CompiledXxhash;
  // Grow only once: growing detaches every existing view of the memory.
  mem.grow(Math.max(0, Math.ceil((memoryBytes - mem.buffer.byteLength) / pageBytes)));
  const memory = new Uint8Array(mem.buffer);
  const start = (seed: bigint): RunningXxhash => {
    // All incremental hashes share the state at address 0. Each keeps its own copy, and loads it
    // before every call.
    memory.fill(0, 0, stateBytes);
    init64(0, seed);
    const state = memory.slice(0, stateBytes);
    return {
      update(at, length) {
        memory.set(state);
        update64(0, at, length);
        state.set(memory.subarray(0, stateBytes));
      },
      digest() {
        memory.set(state);
        return digest64(0);
      },
    };
  };
  return { memory, hash: xxh64, start };
}

/** The fallback that uses the public API of xxhash-wasm. Slower for short inputs. */
export async function openFallback(memoryBytes: number): Promise<Xxhash> {
  const { h64Raw, create64 } = await openPublicXxhash();
  const memory = new Uint8Array(memoryBytes);
  return {
    memory,
    hash: (at, length, seed) => h64Raw(memory.subarray(at, at + length), seed),
    start: (seed) => {
      const running = create64(seed);
      return {
        update: (at, length) => void running.update(memory.subarray(at, at + length)),
        digest: () => running.digest(),
      };
    },
  };
}
