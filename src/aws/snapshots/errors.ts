import { LedgerholdError } from '../../core/errors.ts';
import { RdsUnavailable } from '../../core/snapshots/rds.ts';

/** Errors that a retry can heal, like each 5xx and each network error. */
const PASSING = ['Throttling', 'ThrottlingException', 'RequestLimitExceeded', 'RequestThrottled', 'TooManyRequests'];

/**
 * The service's code of an error. In a bundle the name is `DBSnapshotNotFound`; with the SDK's classes, which bundles
 * leave out, it is `DBSnapshotNotFoundFault`.
 */
export const rdsCode = (error: Error): string => error.name.replace(/Fault$/, '');

/** Calls RDS about `what`, and throws `RdsUnavailable` or `RdsRefused` if that fails. */
export async function callRds<Output>(what: string, call: () => Promise<Output>): Promise<Output> {
  try {
    return await call();
  } catch (error) {
    throw translated(what, error);
  }
}

/** Like `callRds`, but resolves to undefined for the error `code`. */
export async function unlessRds<Output>(
  what: string,
  code: string,
  call: () => Promise<Output>,
): Promise<Output | undefined> {
  try {
    return await call();
  } catch (error) {
    if (error instanceof Error && rdsCode(error) === code.replace(/Fault$/, '')) return undefined;
    throw translated(what, error);
  }
}

function translated(what: string, error: unknown): unknown {
  // An error of ours, such as one about credentials, already says why.
  if (!(error instanceof Error) || error instanceof LedgerholdError) return error;
  const status = '$metadata' in error ? (error.$metadata as { httpStatusCode?: number }).httpStatusCode : undefined;
  const code = rdsCode(error);
  const why = status === undefined ? code : `${error.message} (${code}, HTTP ${status})`;
  if (status === undefined || status >= 500 || PASSING.includes(code))
    return new RdsUnavailable(what, why, { cause: error });
  return new RdsRefused(what, code, why, { cause: error });
}

/** RDS refused the call, and a retry cannot help. */
export class RdsRefused extends LedgerholdError {
  override readonly name = 'RdsRefused';
  readonly kind = 'usage';
  /** The service's own code. */
  readonly code: string;
  constructor(what: string, code: string, why: string, options?: ErrorOptions) {
    super(
      `RDS refused ${what}: ${why}`,
      'Check its name, the Region, and that this role may do it; the code is in the API reference of RDS.',
      options,
    );
    this.code = code;
  }
}
