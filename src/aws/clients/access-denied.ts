import { getErrorMessage } from '../../core/errors.ts';

/** AWS's names for a missing permission. The adapters copy them into the messages of their errors. */
const ACCESS_DENIED = /AccessDenied|Forbidden|UnauthorizedOperation|HTTP 403/;

export const isAccessDenied = (error: unknown): boolean => ACCESS_DENIED.test(getErrorMessage(error));
