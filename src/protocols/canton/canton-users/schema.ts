import type * as z from 'zod';
import { defineSetNodeSchema, OptionalComponents } from '../../schema/node-schema.ts';
import { ServiceUrl } from '../../schema/values.ts';
import { Login } from '../../shared/login.ts';

/** Config of a participant that is queried over its JSON Ledger API. Its databases are configured as another node. */
export const CantonUsersNode = defineSetNodeSchema(
  'canton-users',
  {
    ledgerApi: ServiceUrl.describe('Base of the participant’s JSON Ledger API, such as http://127.0.0.1:7575'),
    auth: Login.optional().describe('Login of a user with the right ParticipantAdmin. Default: none'),
  },
  OptionalComponents,
);
export type CantonUsersNode = z.infer<typeof CantonUsersNode>;
