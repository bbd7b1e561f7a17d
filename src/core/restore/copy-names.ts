// The names of what `restore copy` creates. The config's schema needs them, so this file imports nothing.

export const COPY_NAME_PREFIX = 'ledgerhold-copy-';
export const COPY_NAME_PATTERN = `${COPY_NAME_PREFIX}[0-9a-f]{8}-[0-9a-f]{6}`;

/** The name of the copy to which a name of a copy, or of one of its databases, belongs. */
export const findCopyName = (name: string): string | undefined =>
  new RegExp(`^${COPY_NAME_PATTERN}(?=-|$)`).exec(name)?.[0];
