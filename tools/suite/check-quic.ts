/** Matches the full titles of the tests that run without the QUIC binary. */
export const titleWithoutQuic = /^(?!.*\bquic\b)/i;

/**
 * Returns whether the native QUIC binary loads, and prints the reason for skipping if it does not.
 * @throws if it does not load although `OCTOPII_TEST_REQUIRE_QUIC` is set.
 */
export async function checkQuic(): Promise<boolean> {
  const binding = "../../packages/transport-quic/node_modules/@matrixai/quic/dist/native/quiche.js";
  try {
    await import(new URL(binding, import.meta.url).href);
    return true;
  } catch (cause) {
    const reason = `@matrixai/quic has no working binary for ${process.platform}-${process.arch} in this installation`;
    if (process.env.OCTOPII_TEST_REQUIRE_QUIC)
      throw new Error(`QUIC is required, but ${reason}.`, { cause });
    console.error(`Skipping the QUIC tests: ${reason}.`);
    return false;
  }
}
