/** CPU-bound work that would block the main thread. */
export function countPrimes({ from, to }: { from: number; to: number }): number {
  let count = 0;
  for (let n = Math.max(2, from); n < to; n++) if (isPrime(n)) count++;
  return count;
}

/** Loops until its thread is terminated. */
export function spin(): never {
  for (;;) Math.sqrt(2);
}

function isPrime(n: number): boolean {
  for (let divisor = 2; divisor * divisor <= n; divisor++) if (n % divisor === 0) return false;
  return true;
}
