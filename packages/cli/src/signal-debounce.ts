/**
 * Signals within this interval count as one stop request, because a terminal, npm and a supervisor
 * may each send one.
 */
export const signalDebounceMs = 500;
