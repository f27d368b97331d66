import { defineStateMachine } from "@octopii/core";

/**
 * Defines a bank whose account N holds N dollars. Version 2 stores cents. `open` adds to the
 * balance, so a command that is applied twice leaves a wrong one.
 * @param onMigration - Runs at the start of the migration.
 */
export function defineBank(version: number, onMigration: () => void = () => undefined) {
  const unit = version === 1 ? 1 : 100;
  const state = new Map<number, { balance: number }>();
  function convert(accounts: typeof state): void {
    onMigration();
    for (const account of accounts.values()) account.balance *= 100;
  }
  return defineStateMachine({
    name: "bank",
    version,
    minCallerVersion: 1,
    migrations: version === 1 ? {} : { 2: { from: state, run: convert } },
    state,
    commands: {
      open(accounts, ids: number[]) {
        for (const id of ids) {
          const balance = accounts.get(id)?.balance ?? 0;
          accounts.set(id, { balance: balance + id * unit });
        }
      },
    },
    queries: {
      getVersion: () => version,
      countOpenings: (accounts, id: number) => (accounts.get(id)?.balance ?? 0) / (id * unit),
      findWrong: (accounts, ids: number[]) =>
        ids.filter((id) => accounts.get(id)?.balance !== id * unit),
    },
  });
}
