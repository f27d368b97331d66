// The repository uses the types of Node.js 20, which has no SQLite. Newer types make this obsolete.
declare module "node:sqlite" {
  export class DatabaseSync {
    constructor(path: string);
    readonly isTransaction: boolean;
    exec(sql: string): void;
    prepare(sql: string): { all(parameters: object): unknown[] };
    close(): void;
  }
  export function backup(source: DatabaseSync, path: string): Promise<number>;
}
