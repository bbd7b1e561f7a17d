/** The `code` that JSON results give for an error's name: `NoSuchSet` becomes `NO_SUCH_SET`. */
export const toErrorCode = (name: string): string =>
  name.replace(/(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])/g, '_').toUpperCase();
