import type { Fetched } from '../../contracts/fetched.ts';
import type { SetLedger } from '../../contracts/ledger.ts';
import { cantonUsers } from './canton-users.ts';
import { captureUsers } from './capture.ts';
import { usersCheck } from './checks.ts';
import { cantonUsersOnAws, explainUsersNotOnAws, getUsersAwsCaptureSource } from './on-aws.ts';
import { CantonUsersNode } from './schema.ts';

export const cantonUsersLedger: SetLedger<CantonUsersNode> = {
  name: 'canton-users',
  keeps: 'sets',
  protocol: cantonUsers,
  node: CantonUsersNode,
  fetched: (node) => [createUsersComponent(node)],
  warnings: ({ name, auth }) => (auth === undefined || 'unsafe' in auth ? [`${name}: ${NO_AUTH_WARNING}`] : []),
  checks: [usersCheck],
  // One Secrets Manager secret: the client secret or private key for logging in to the Ledger API.
  secretsOnAws: 1,
  onAws: cantonUsersOnAws,
  explainWhyUnsupportedOnAws: explainUsersNotOnAws,
};

const NO_AUTH_WARNING =
  'its JSON Ledger API needs no real login: whoever reaches it can act for every party. Turn on `auth-services`.';

const createUsersComponent = (node: CantonUsersNode): Fetched => ({
  component: 'users',
  source: { kind: 'users', at: node.ledgerApi },
  call: `GET ${node.ledgerApi} /v2/users, /v2/parties and others`,
  onAws: getUsersAwsCaptureSource(node),
  capture: (ports) => captureUsers(node, ports),
});
