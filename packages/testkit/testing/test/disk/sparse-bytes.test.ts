import { expect, test } from "vitest";
import { pageBytes, SparseBytes } from "../../src/disk/sparse-bytes.ts";
import { createRandom } from "../../src/index.ts";

test("matches a plain array across writes, resizes and clones", () => {
  const random = createRandom(1);
  const plain = Buffer.alloc(6 * pageBytes);
  let sparse = new SparseBytes();
  for (let step = 0; step < 500; step++) {
    const bytes = random.bytes(random.pick([8, 300, pageBytes + 1]));
    const position = random.below(4 * pageBytes);
    sparse.write(bytes, position);
    plain.set(bytes, position);
    if (random.chance(1, 2)) {
      sparse.resize(random.below(5 * pageBytes));
      plain.fill(0, sparse.size);
    }
    const expected = plain.subarray(0, sparse.size);
    expect(sparse.contains(bytes)).toBe(expected.includes(Buffer.from(bytes)));
    if (random.chance(1, 5)) sparse = sparse.clone();
    const from = random.below(2 * pageBytes);
    const into = Buffer.alloc(random.below(4 * pageBytes), 0xaa);
    expect(
      into.subarray(0, sparse.read(into, from)).equals(expected.subarray(from, from + into.length)),
    ).toBe(true);
  }
});
