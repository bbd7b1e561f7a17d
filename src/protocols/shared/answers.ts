import { readOrElse } from '../../core/errors.ts';

/** Resolves to undefined if the node does not answer, or answers with an error. */
export const ignoreNodeError = <T>(call: Promise<T>): Promise<T | undefined> =>
  readOrElse(
    () => call,
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- each caller shows a node without an answer as unconfirmed, or leaves out optional detail
    () => undefined,
  );
