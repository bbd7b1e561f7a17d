/** `error` is the name that `pg` gives its errors. */
const THIRD_PARTY_ERROR = /^(?!UsageError$)([\w$]*(Error|Exception)|error|Runtime\.UnhandledPromiseRejection)$/;

/** Omits the message of an error that comes from Node.js or a library, because it may quote secret data. */
export const omitThirdPartyMessage = (name: string, message: string): string =>
  THIRD_PARTY_ERROR.test(name) ? 'an unexpected error' : message;

/** A stored failure for an alert: the words first, and then the name by which runbooks and docs/errors.md list it. */
export const describeStoredFailure = ({ name, message }: { readonly name: string; readonly message: string }): string =>
  `${message} (error code ${name})`;
