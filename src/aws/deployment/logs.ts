import { CloudWatchLogsClient, paginateFilterLogEvents } from '@aws-sdk/client-cloudwatch-logs';
import { defineError } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { callAws, type ErrorRules } from '../clients/translate-error.ts';

/** CloudWatch Logs cannot be reached, or refuses to search a function's log. */
export const LogUnavailable = defineError('LogUnavailable', 'external');

const REMEDY = 'Check that the functions’ subnets reach CloudWatch Logs, and deploy the stack again.';

/** The message must still be sent if the subnets do not reach CloudWatch Logs. */
const LIMITS = { maxAttempts: 3, requestHandler: { requestTimeout: 10_000, throwOnRequestTimeout: true } };

/** For a Lambda step. The reader resolves to the journal's entries that have one of `events`, oldest first. */
export function createLogReader(): (group: string, events: readonly string[], since: Date) => Promise<unknown[]> {
  const client = createAwsClient(CloudWatchLogsClient, LIMITS);

  return async (logGroupName, events, since) => {
    const filterPattern = `{ ${events.map((event) => `($.message = "${event}")`).join(' || ')} }`;
    const input = { logGroupName, filterPattern, startTime: since.getTime() };
    const rules: ErrorRules = {
      toError: ({ reason }) => new LogUnavailable(`the log ${logGroupName} could not be searched: ${reason}`, REMEDY),
    };

    const pages = await callAws(rules, () => Array.fromAsync(paginateFilterLogEvents({ client }, input)));
    return pages.flatMap((page) => page.events ?? []).map(({ message }) => tryParseJson(message));
  };
}
