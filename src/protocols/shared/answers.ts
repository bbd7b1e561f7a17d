import { readOrElse } from '../../core/errors.ts';
import { listErrorCodes } from '../../io/async/outages.ts';

/** Resolves to undefined if the node does not answer, or answers with an error. */
export const ignoreNodeError = <T>(call: Promise<T>): Promise<T | undefined> =>
  readOrElse(
    () => call,
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- each caller shows a node without an answer as unconfirmed, or leaves out optional detail
    () => undefined,
  );

const FAILURE_CODES = /^(?:429|50[234]|ECONNRESET|EPIPE|RpcUnavailable|Throttling\w*)$/;

/** Whether a server is there, but is overloaded or has dropped the connection. */
export const isServerFailure = (error: unknown): boolean =>
  listErrorCodes(error).some((code) => FAILURE_CODES.test(code));

/** Like `ignoreNodeError`, but rejects if the node is there and has failed. For a caller to whom a running node matters. */
export const ignoreAbsentNode = <T>(call: Promise<T>): Promise<T | undefined> =>
  readOrElse(
    () => call,
    (failure): undefined => {
      if (isServerFailure(failure)) throw failure;
    },
  );
