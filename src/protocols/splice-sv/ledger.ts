import { writersOf } from '../canton/quiesce.ts';
import type { NodeCheck, SetLedger } from '../ledger.ts';
import { identitiesSource } from '../splice/captures.ts';
import { scanCheck } from '../splice/checks.ts';
import { spliceLedger } from '../splice/ledger.ts';
import { unavailableIn } from '../splice/scan.ts';
import { identitiesOf } from './captures.ts';
import { cometbftOf } from './cometbft.ts';
import { fetchSvIdentities } from './identities.ts';
import { spliceSvOnAws } from './on-aws.ts';
import { asValidator, SvNode } from './schema.ts';
import { spliceSv } from './splice-sv.ts';

/** Checks that the SV app returns the identities. Stores nothing. */
const identitiesCheck: NodeCheck<SvNode> = {
  id: 'sv-identities',
  title: 'identities',
  run: async (node, ports) => {
    const source = identitiesSource(asValidator(node), ports);
    if (source === undefined) return [{ level: 'ok', text: `${node.name}: ${identitiesOf(node).source.at}` }];
    const { body, id, sequencer, mediator } = await fetchSvIdentities(source, ports);
    body.fill(0);
    return [{ level: 'ok', text: `${node.name}: ${id}, ${sequencer}, ${mediator}` }];
  },
};

export const spliceSvLedger: SetLedger<SvNode> = {
  name: 'splice-sv',
  keeps: 'sets',
  protocol: spliceSv,
  node: SvNode,
  example: 'splice-sv',
  identityOf: ({ participant }) => participant,
  fetched: (node) => [identitiesOf(node), ...cometbftOf(node)],
  writers: (node) => writersOf({ ...node, protocol: 'canton' }),
  notOnAws: ({ cometbft, quiesce }) => {
    if (cometbft !== undefined) return 'only a machine with `kubectl` can take a snapshot of CometBFT’s volume';
    return quiesce && 'only a machine of your own can run the commands of `quiesce`';
  },
  warnings: (node) => spliceLedger.warnings?.(asValidator(node)) ?? [],
  checks: [identitiesCheck, { ...scanCheck, run: (node, ports) => scanCheck.run(asValidator(node), ports) }],
  untold: unavailableIn,
  upgradedSince: async (node, set, ports) => spliceLedger.upgradedSince?.(asValidator(node), set, ports),
  // The client secret, and the copy of the identities.
  secretsOnAws: 2,
  onAws: spliceSvOnAws,
};
