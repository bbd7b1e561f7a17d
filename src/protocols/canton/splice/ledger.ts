import { getUnsafeAuthWarning } from '#io/http/oauth.ts';
import type { SetLedger } from '../../contracts/ledger.ts';
import { listMutedCounterparties } from '../counterparties.ts';
import { listReadinessWarnings } from './app-status.ts';
import { createIdentitiesComponent } from './captures.ts';
import { identitiesCheck, readinessCheck, scanCheck } from './checks.ts';
import { dataSnapshot } from './disaster/data-snapshot.ts';
import { deriveIdentities } from './disaster/derive-identities.ts';
import { placeSnapshot } from './disaster/place-snapshot.ts';
import { recover } from './disaster/recover.ts';
import { removeSnapshot } from './disaster/remove-snapshot.ts';
import { rollForward } from './disaster/roll-forward.ts';
import { correctExtractedIdentities } from './extracted-identities.ts';
import { describeSynchronizerChange, fetchScanFacts, listUnavailableFacts } from './scan.ts';
import { omitIdentities, SpliceNode } from './schema.ts';
import { splice } from './splice.ts';

/** What is the same for a validator and a super validator. */
export const spliceCommon = {
  keeps: 'sets',
  getIdentity: ({ participant }) => participant,
  warnings: ({ identities }) => {
    const warning = identities.keptElsewhere === undefined ? getUnsafeAuthWarning(identities.auth) : undefined;
    return warning === undefined ? [] : [warning];
  },
  listMutedCounterparties,
  listIgnoredDatabases: ({ ignoreDatabases }) => ignoreDatabases,
  fileCorrections: { identities: correctExtractedIdentities },
  listSetRisks: ({ name }, facts) => listReadinessWarnings(name, facts),
  listMissingFacts: listUnavailableFacts,
  describeNetworkUpgrade: async ({ scan }, { facts }, { http, signal }) =>
    scan === undefined
      ? undefined
      : describeSynchronizerChange(facts, await fetchScanFacts(scan, http([scan]), signal)),
  // Secrets Manager secrets, for the cost estimate: the OAuth client secret, and the copy of the node's identities.
  secretsOnAws: 2,
} satisfies Partial<SetLedger<SpliceNode>>;

export const spliceLedger: SetLedger<SpliceNode> = {
  ...spliceCommon,
  name: 'splice',
  protocol: splice,
  node: SpliceNode,
  example: 'splice-validator',
  omitIdentities,
  fetched: (node) => [createIdentitiesComponent(node)],
  checks: [readinessCheck, identitiesCheck, scanCheck],
  commands: [recover, deriveIdentities, rollForward, dataSnapshot, placeSnapshot, removeSnapshot],
};
