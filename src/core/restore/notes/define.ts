import type * as z from 'zod';
import { tryParseJson } from '../../parsing/json.ts';

/*
 * The files of this folder declare every note of a recovery's record. A run may continue under an earlier or a later
 * release, so the key and the text of a note never change. A new fact is a new note, and not a field, because earlier
 * releases read the record strictly. Notes are stored unencrypted, so none may hold a secret.
 */

/** How a value is stored as text. */
export interface Format<Value> {
  readonly write: (value: Value) => string;
  /** Undefined means that this text counts as no value. */
  readonly read: (text: string) => Value | undefined;
}

/** `Subject`: what the note is about, such as the name of a node. Empty if a run has only one such note. */
export interface Note<Value, Subject extends readonly string[] = []> {
  readonly toKey: (...subject: Subject) => string;
  readonly format: Format<Value>;
}

/** One note for each subject. Its key is the prefix, followed by the subject. */
export interface NoteFamily<Value> extends Note<Value, [subject: string]> {
  readonly prefix: string;
}

export const defineNote = <Value>(key: string, format: Format<Value>): Note<Value> => ({ toKey: () => key, format });

export const defineNoteFamily = <Value>(prefix: string, format: Format<Value>): NoteFamily<Value> => ({
  prefix,
  toKey: (subject) => prefix + subject,
  format,
});

export const TEXT: Format<string> = { write: (text) => text, read: (text) => text };

/** Only its presence counts, whatever its text is. */
export const flagWrittenAs = (text: string): Format<true> => ({ write: () => text, read: () => true });

export const FLAG = flagWrittenAs('yes');

/** A malformed text reads as `NaN`. */
export const NUMBER: Format<number> = { write: String, read: Number };

/** ISO 8601 with milliseconds. A malformed text reads as an invalid date. */
export const TIME: Format<Date> = { write: (time) => time.toISOString(), read: (text) => new Date(text) };

export const joinedBy = (separator: string): Format<readonly string[]> => ({
  write: (items) => items.join(separator),
  read: (text) => text.split(separator),
});

/** A text that does not match the schema counts as no value. */
export const jsonOf = <Value>(schema: z.ZodType<Value>): Format<Value> => ({
  write: (value) => JSON.stringify(value),
  read: (text) => schema.safeParse(tryParseJson(text)).data,
});

/** Any other text counts as no value. */
export const oneOf = <const Value extends string | boolean>(...values: Value[]): Format<Value> => ({
  write: String,
  read: (text) => values.find((value) => String(value) === text),
});
