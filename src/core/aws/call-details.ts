/**
 * Removes the action and the request id of the AWS call that has caused an error from a text about it. Two calls that
 * fail for the same reason then have the same text.
 */
export function omitCallDetails(text: string, error: unknown): string {
  if (typeof error !== 'object' || error === null) return text;

  const { callDetails, cause } = error as { readonly callDetails?: string; readonly cause?: unknown };
  return callDetails === undefined ? omitCallDetails(text, cause) : text.replace(callDetails, '');
}
