import { REREAD_PROFILES } from './renew-credentials.ts';
import { buildClientOptions } from './request-handler.ts';

/** Undefined for a name, id or alias. */
export const parseArnRegion = (idOrArn: string): string | undefined =>
  /^arn:[^:]+:[^:]+:([a-z0-9-]+):\d+:/.exec(idOrArn)?.[1];

/** Options for a client of one key or secret, which exists only in its ARN's Region. Without an ARN, the SDK picks one. */
export const buildClientOptionsFor = (idOrArn: string) => ({
  ...REREAD_PROFILES,
  ...buildClientOptions(parseArnRegion(idOrArn)),
});
