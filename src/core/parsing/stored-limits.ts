import { defineError } from '../errors.ts';

/** Nothing was stored, because the reader of its format would refuse it. `spec/formats/limits.md` lists the limits. */
export const StoredLimitExceeded = defineError('StoredLimitExceeded', 'violation');

/** A limit that the reader and the writer of a stored format share. */
export interface SizeLimit {
  /** Completes "the limit for", such as "a block". */
  readonly name: string;
  readonly maxBytes: number;
  readonly remedy: string;
}

/** Throws `StoredLimitExceeded`. `subject` names what is about to be stored. */
export function assertStorable(subject: string, bytes: number, { name, maxBytes, remedy }: SizeLimit): void {
  if (bytes <= maxBytes) return;

  const limit = maxBytes < 2 ** 20 ? `${maxBytes / 2 ** 10} KiB` : `${maxBytes / 2 ** 20} MiB`;
  throw new StoredLimitExceeded(
    `${subject} was not stored: it has ${bytes} bytes, and the limit for ${name} is ${limit}`,
    remedy,
  );
}
