import { afterAll, vi } from "vitest";

// Test files share a process, so a variable that one has stubbed would reach the next one.
afterAll(() => void vi.unstubAllEnvs());
