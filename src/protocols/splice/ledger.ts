import { getUnsafeAuthWarning } from '../../io/oauth.ts';
import type { SetLedger } from '../ledger.ts';
import { listReadinessWarnings } from './app-status.ts';
import { createIdentitiesComponent } from './captures.ts';
import { identitiesCheck, readinessCheck, scanCheck } from './checks.ts';
import { spliceCommands } from './disaster/commands.ts';
import { describeSynchronizerChange, fetchScanFacts, listUnavailableFacts } from './scan.ts';
import { omitIdentities, SpliceNode } from './schema.ts';
import { splice } from './splice.ts';

export const spliceLedger: SetLedger<SpliceNode> = {
  name: 'splice',
  keeps: 'sets',
  protocol: splice,
  node: SpliceNode,
  example: 'splice-validator',
  getIdentity: ({ participant }) => participant,
  omitIdentities,
  fetched: (node) => [createIdentitiesComponent(node)],
  warnings: ({ identities }) => {
    const warning = identities.keptElsewhere === undefined ? getUnsafeAuthWarning(identities.auth) : undefined;
    return warning === undefined ? [] : [warning];
  },
  checks: [readinessCheck, identitiesCheck, scanCheck],
  listSetRisks: ({ name }, facts) => listReadinessWarnings(name, facts),
  commands: spliceCommands,
  listMissingFacts: listUnavailableFacts,
  describeNetworkUpgrade: async ({ scan }, { facts }, { http, signal }) =>
    scan === undefined
      ? undefined
      : describeSynchronizerChange(facts, await fetchScanFacts(scan, http([scan]), signal)),
  // Secrets Manager secrets, for the cost estimate: the OAuth client secret, and the copy of the node's identities.
  secretsOnAws: 2,
};
