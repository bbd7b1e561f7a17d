import { createQuiesceStopStartControls } from '../canton/quiesce.ts';
import type { NodeCheck, SetLedger } from '../ledger.ts';
import { listReadinessWarnings } from '../splice/app-status.ts';
import { getIdentitiesApiUnlessKeptElsewhere } from '../splice/captures.ts';
import { readinessCheck, scanCheck } from '../splice/checks.ts';
import { spliceLedger } from '../splice/ledger.ts';
import { listUnavailableFacts } from '../splice/scan.ts';
import { omitIdentities, type SpliceNode } from '../splice/schema.ts';
import { createSvIdentitiesComponent } from './captures.ts';
import { listCometbftComponents } from './cometbft.ts';
import { fetchSvIdentities } from './identities.ts';
import { spliceSvOnAws } from './on-aws.ts';
import { SvNode, toValidatorNode } from './schema.ts';
import { spliceSv } from './splice-sv.ts';

/** Checks that the SV app returns the identities. Stores nothing. */
const identitiesCheck: NodeCheck<SvNode> = {
  id: 'sv-identities',
  title: 'identities',
  isProbe: true,
  run: async (node, ports) => {
    const source = getIdentitiesApiUnlessKeptElsewhere(toValidatorNode(node), ports);
    if (source === undefined)
      return [{ level: 'ok', text: `${node.name}: ${createSvIdentitiesComponent(node).source.at}` }];
    const { body, id, sequencer, mediator } = await fetchSvIdentities(source, ports);
    body.fill(0);
    return [{ level: 'ok', text: `${node.name}: ${id}, ${sequencer}, ${mediator}` }];
  },
};

const forSuperValidator = (check: NodeCheck<SpliceNode>): NodeCheck<SvNode> => ({
  ...check,
  run: (node, ports) => check.run(toValidatorNode(node), ports),
});

export const spliceSvLedger: SetLedger<SvNode> = {
  name: 'splice-sv',
  keeps: 'sets',
  protocol: spliceSv,
  node: SvNode,
  example: 'splice-sv',
  getIdentity: ({ participant }) => participant,
  omitIdentities,
  fetched: (node) => [createSvIdentitiesComponent(node), ...listCometbftComponents(node)],
  writers: (node) => createQuiesceStopStartControls({ ...node, protocol: 'canton' }),
  explainWhyUnsupportedOnAws: ({ cometbft, quiesce }) => {
    if (cometbft !== undefined) return 'only a machine with `kubectl` can take a snapshot of CometBFT’s volume';
    return quiesce && 'only a machine of your own can run the commands of `quiesce`';
  },
  warnings: (node) => spliceLedger.warnings?.(toValidatorNode(node)) ?? [],
  checks: [forSuperValidator(readinessCheck), identitiesCheck, forSuperValidator(scanCheck)],
  listSetRisks: ({ name }, facts) => listReadinessWarnings(name, facts),
  listMissingFacts: listUnavailableFacts,
  describeNetworkUpgrade: async (node, set, ports) =>
    spliceLedger.describeNetworkUpgrade?.(toValidatorNode(node), set, ports),
  // Secrets Manager secrets, for the cost estimate: the OAuth client secret, and the copy of the node's identities.
  secretsOnAws: 2,
  onAws: spliceSvOnAws,
};
