import { defineStore, type ReadonlyDatabase, StoreRejection, table } from "@octopii/store";

export const sessionMs = 30 * 86_400_000;
const maxAttempts = 10;

type Password = { salt: string; hash: string };
type Note = { text: string; createdAt: Date; isMailed: boolean };
type NoteKey = [user: string, id: number];

const tables = {
  users: table<Password>(),
  attempts: table<number>({ ttlMs: 10 * 60_000 }),
  sessions: table<{ user: string }>({ ttlMs: sessionMs }),
  notes: table<Note, NoteKey>(),
};

/** A live query that calls this has read the session's row, so it ends when the session does. */
function authenticate(db: ReadonlyDatabase<typeof tables>, session: string): string {
  const user = db.sessions.get(session)?.user;
  if (user === undefined) throw new StoreRejection("SIGNED_OUT", undefined);
  return user;
}

export const notebook = defineStore({
  name: "notebook",
  release: Number(process.env.STORE_RELEASE ?? 0), // next.config.ts writes it into the build.
  tables,

  // A command is a synchronous transaction. It commits all of its writes or none.
  commands: {
    /** Counts an attempt, and returns the salt of an existing user. */
    startSignIn({ db, reject }, user: string) {
      const attempts = db.attempts.get(user) ?? 0;
      if (attempts >= maxAttempts) return reject("TOO_MANY_ATTEMPTS");
      db.attempts.set(user, attempts + 1);
      return db.users.get(user)?.salt;
    },
    /** The first sign-in with a name creates its account. */
    finishSignIn({ db, reject }, input: { user: string; password: Password; session: string }) {
      const { user, password, session } = input;
      const stored = db.users.get(user);
      if (stored === undefined) db.users.insert(user, password);
      else if (stored.hash !== password.hash) return reject("WRONG_PASSWORD");
      db.attempts.delete(user);
      return db.sessions.insert(session, { user });
    },
    signOut: ({ db }, session: string) => db.sessions.delete(session),

    addNote({ db, now, revision, enqueue }, { session, text }: { session: string; text: string }) {
      const key: NoteKey = [authenticate(db, session), revision];
      db.notes.insert(key, { text, createdAt: new Date(now), isMailed: false });
      enqueue("mailNote", key);
    },
    markMailed({ db }, key: NoteKey) {
      db.notes.update(key, { isMailed: true });
    },

    /** Creates an account with notes, and mails none. Returns false if the name is taken. */
    seedUser({ db, now }, input: { user: string; password: Password; texts: string[] }) {
      const { user, password, texts } = input;
      if (db.users.get(user) !== undefined) return false;
      db.users.insert(user, password);
      // Negative IDs cannot collide with those of addNote.
      for (const [index, text] of texts.entries())
        db.notes.insert([user, -1 - index], { text, createdAt: new Date(now), isMailed: true });
      return true;
    },
  },

  // Any query can be live.
  queries: {
    user: ({ db }, session: string) => authenticate(db, session),
    notes({ db }, session: string) {
      const rows = db.notes.range({
        prefix: [authenticate(db, session)],
        reverse: true,
        limit: 50,
      });
      return rows.map(({ key: [, id], value }) => ({ id, ...value }));
    },
  },

  // A job does I/O after its command has committed. It runs at least once, and throws to retry.
  jobs: {
    async mailNote([user, id]: NoteKey, { complete }) {
      console.log(`Mailing note ${id} to ${user}`); // Call your mail service here.
      await complete.markMailed([user, id]);
    },
  },
});
