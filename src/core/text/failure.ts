/** A stored failure for an alert: the words first, and then the name by which runbooks and docs/errors.md list it. */
export const describeStoredFailure = ({ name, message }: { readonly name: string; readonly message: string }): string =>
  `${message} (error code ${name})`;
