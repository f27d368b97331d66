/** Receives the reads through the views of stored objects. */
export interface ReadObserver {
  onGet(stored: object, name: string, view: object): void;
  onOwnKeys(stored: object): void;
  onDescriptor(stored: object, key: string | symbol): void;
}

/** Every read of a view tests this. Reaching its scope would cost a walk along its parents. */
export const reads: { observer: ReadObserver | null } = { observer: null };
