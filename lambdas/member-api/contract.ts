import * as z from 'zod';
import { ChainSettings } from '#core/chain/settings.ts';
import { MemberAccounts } from '#core/members/list.ts';
import { defineStep, VAULT_ENV } from '#core/step.ts';

/** The configured backup settings, keyed by chain name. */
export const ChainDefaults = z.record(z.string(), ChainSettings);
export type ChainDefaults = z.infer<typeof ChainDefaults>;

/** Each member's AWS account and each chain's default settings. */
const ApiList = z.strictObject({
  members: MemberAccounts,
  chains: ChainDefaults,
  namedRegion: z.string().optional(),
  rolePath: z.string().optional(),
});

/** The fields of API Gateway's event that the member API uses. */
export const ApiEvent = z.looseObject({
  httpMethod: z.string(),
  path: z.string(),
  queryStringParameters: z.record(z.string(), z.string()).nullish(),
  body: z.string().nullish(),
  isBase64Encoded: z.boolean().default(false),
  requestContext: z.looseObject({
    /** The request's signer, as authenticated by AWS. */
    identity: z.looseObject({ accountId: z.string().nullish(), userArn: z.string().nullish() }),
  }),
});
export type ApiEvent = z.infer<typeof ApiEvent>;

/**
 * Serves the API for members and the operator (`src/core/members/api.ts`). `DELIVERIES`: the state machine to start after
 * a member has changed something.
 */
export const memberApi = defineStep({
  name: 'member-api',
  env: [...VAULT_ENV, 'DELIVERIES'],
  settings: ApiList,
  input: ApiEvent,
  output: z.strictObject({ statusCode: z.int(), headers: z.record(z.string(), z.string()), body: z.string() }),
  errors: [],
});
