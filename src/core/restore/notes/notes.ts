import type { Note, NoteFamily } from './define.ts';

type Subjects = readonly string[];

/** Typed access to the notes of a run. It leaves the notes of other releases as they are. */
export interface RunNotes {
  /** Undefined if the note is absent, or if its format rejects the text. */
  get<Value, Subject extends Subjects>(note: Note<Value, Subject>, ...subject: NoInfer<Subject>): Value | undefined;
  /** True also if the text is empty or malformed. */
  has<Value, Subject extends Subjects>(note: Note<Value, Subject>, ...subject: NoInfer<Subject>): boolean;
  set<Value, Subject extends Subjects>(note: Note<Value, Subject>, ...args: NoInfer<[...Subject, Value]>): void;
  /** Sets the note only if it is absent, and returns its value. */
  getOrSet<Value, Subject extends Subjects>(note: Note<Value, Subject>, ...args: NoInfer<[...Subject, Value]>): Value;
  delete<Value, Subject extends Subjects>(note: Note<Value, Subject>, ...subject: NoInfer<Subject>): void;
  /** The subjects that have such a note, in the order of the record. */
  listSubjects<Value>(family: NoteFamily<Value>): string[];
}

/** Reads and changes the notes of the record in place, so that its next save stores them. */
export function openNotes({ notes: stored }: { readonly notes: Record<string, string | undefined> }): RunNotes {
  const read = <Value>(key: string, { format }: Pick<Note<Value>, 'format'>): Value | undefined => {
    const text = stored[key];
    return text === undefined ? undefined : format.read(text);
  };

  return {
    get: (note, ...subject) => read(note.toKey(...subject), note),
    has: (note, ...subject) => note.toKey(...subject) in stored,
    set: (note, ...args) => {
      const { key, value } = toEntry(note, args);
      stored[key] = note.format.write(value);
    },
    getOrSet: (note, ...args) => {
      const { key, value } = toEntry(note, args);
      stored[key] ??= note.format.write(value);
      return read(key, note) ?? value;
    },
    delete: (note, ...subject) => void Reflect.deleteProperty(stored, note.toKey(...subject)),
    listSubjects: ({ prefix }) =>
      Object.keys(stored)
        .filter((key) => key.startsWith(prefix))
        .map((key) => key.slice(prefix.length)),
  };
}

/** Empty notes that belong to no record, for checks outside a run and for a restore test. */
export const createNotes = (): RunNotes => openNotes({ notes: {} });

function toEntry<Value, Subject extends Subjects>(
  note: Note<Value, Subject>,
  args: NoInfer<[...Subject, Value]>,
): { readonly key: string; readonly value: Value } {
  // The compiler cannot split a tuple of a generic length.
  const subject = args.slice(0, -1) as unknown as Subject;
  return { key: note.toKey(...subject), value: args.at(-1) as Value };
}
