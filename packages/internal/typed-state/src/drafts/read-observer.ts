/** Receives each read of a named property through the view of a stored object. */
export type ReadObserver = (stored: object, name: string, view: object) => void;

/** Every read of a view tests this. Reaching its scope would cost a walk along its parents. */
export const reads: { observer: ReadObserver | null } = { observer: null };
