import { Logger } from '@aws-lambda-powertools/logger';
import { findDenial } from '#core/aws/denial.ts';
import { LedgerholdError } from '#core/errors.ts';
import type { Journal } from '#core/ports.ts';

/** Logs one line of JSON for each event, so that CloudWatch Logs Insights can search its fields. */
export function createPowertoolsJournal(): Journal {
  // `INFO` is the default; the Lambda's environment can override it.
  const logger = new Logger({ serviceName: 'ledgerhold', logLevel: 'INFO' });
  return {
    note: (what, about) => logger.info(what, about),
    failure: (what, about, error) => logger.error(what, { ...about, failure: toErrorLogFields(error) }),
  };
}

/** Omits the message and stack of third-party errors, because a parser's message may quote secret data. */
function toErrorLogFields(error: unknown): object {
  if (!(error instanceof LedgerholdError)) return { name: error instanceof Error ? error.name : typeof error };

  const denial = findDenial(error);
  return { name: error.name, message: error.message, remedy: error.remedy, ...(denial && { denial }) };
}
