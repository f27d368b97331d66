// Built-in methods that no package exports, for tests outside core that call them directly.

export { claimOwnBackupMethod } from "../../../packages/core/src/protocol/methods.ts";
