import { authWarning } from '../../io/oauth.ts';
import type { SetLedger } from '../ledger.ts';
import { identitiesOf } from './captures.ts';
import { identitiesCheck, scanCheck } from './checks.ts';
import { spliceVerbs } from './disaster/verbs.ts';
import { scanFacts, unavailableIn, upgradeSince } from './scan.ts';
import { SpliceNode } from './schema.ts';
import { splice } from './splice.ts';

export const spliceLedger: SetLedger<SpliceNode> = {
  name: 'splice',
  keeps: 'sets',
  protocol: splice,
  node: SpliceNode,
  example: 'splice-validator',
  identityOf: ({ participant }) => participant,
  fetched: (node) => [identitiesOf(node)],
  warnings: ({ identities }) => {
    const warning = identities.keptElsewhere === undefined ? authWarning(identities.auth) : undefined;
    return warning === undefined ? [] : [warning];
  },
  checks: [identitiesCheck, scanCheck],
  verbs: spliceVerbs,
  untold: unavailableIn,
  upgradedSince: async ({ scan }, { facts }, { http, signal }) =>
    scan === undefined ? undefined : upgradeSince(facts, await scanFacts(scan, http([scan]), signal)),
  // The client secret, and the copy of the identities.
  secretsOnAws: 2,
};
