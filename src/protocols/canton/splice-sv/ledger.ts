import type { NodeCheck, SetLedger } from '../../contracts/ledger.ts';
import { createQuiesceStopStartControls } from '../quiesce.ts';
import { getIdentitiesApiUnlessKeptElsewhere } from '../splice/captures.ts';
import { readinessCheck, scanCheck } from '../splice/checks.ts';
import { spliceCommon } from '../splice/ledger.ts';
import { omitIdentities } from '../splice/schema.ts';
import { createSvIdentitiesComponent } from './captures.ts';
import { listCometbftComponents } from './cometbft.ts';
import { fetchSvIdentities } from './identities.ts';
import { spliceSvOnAws } from './on-aws.ts';
import { SvNode } from './schema.ts';
import { spliceSv } from './splice-sv.ts';

/** Checks that the SV app returns the identities. Stores nothing. */
const identitiesCheck: NodeCheck<SvNode> = {
  id: 'sv-identities',
  title: 'identities',
  isProbe: true,
  run: async (node, ports) => {
    const source = getIdentitiesApiUnlessKeptElsewhere(node, ports);
    if (source === undefined)
      return [{ level: 'ok', text: `${node.name}: ${createSvIdentitiesComponent(node).source.at}` }];
    const { body, id, sequencer, mediator } = await fetchSvIdentities(source, ports);
    body.fill(0);
    return [{ level: 'ok', text: `${node.name}: ${id}, ${sequencer}, ${mediator}` }];
  },
};

export const spliceSvLedger: SetLedger<SvNode> = {
  ...spliceCommon,
  name: 'splice-sv',
  protocol: spliceSv,
  node: SvNode,
  example: 'splice-sv',
  omitIdentities,
  fetched: (node) => [createSvIdentitiesComponent(node), ...listCometbftComponents(node)],
  writers: (node) => createQuiesceStopStartControls({ ...node, protocol: 'canton' }),
  explainWhyUnsupportedOnAws: ({ cometbft, quiesce }) => {
    if (cometbft !== undefined) return 'only a machine with `kubectl` can take a snapshot of CometBFT’s volume';
    return quiesce && 'only a machine of your own can run the commands of `quiesce`';
  },
  checks: [readinessCheck, identitiesCheck, scanCheck],
  onAws: spliceSvOnAws,
};
