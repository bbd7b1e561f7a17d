import type { RestoreLedger } from '#features/restore/contracts/ledger.ts';
import { buildCatchUpSteps } from './catch-up.ts';
import { watchTestedSequencers } from './drill/ordering-test.ts';
import { synchronizerRules } from './groups.ts';
import { buildCantonNeeds } from './needs.ts';
import { buildOwnRecordsSteps } from './own-records.ts';
import { buildSpliceNeeds } from './splice.ts';
import { buildComposeOfflineStart } from './splice-offline.ts';
import { checkOrdering, listOrderingConditions, noteRestoredBlocks, withSequencers } from './steps/ordering.ts';
import { buildStartSteps } from './steps/start.ts';
import { findOrdererProblems } from './survey/orderers.ts';
import { describeUsersAddedSinceSet } from './users/added-users.ts';

/** By protocol. */
const NEEDS: Readonly<Record<string, RestoreLedger['buildNeeds']>> = {
  canton: buildCantonNeeds,
  splice: buildSpliceNeeds,
  'splice-sv': buildSpliceNeeds,
};

export const cantonRestore: RestoreLedger = {
  buildNeeds: (source, node, plan) => NEEDS[node.protocol.name]?.(source, node, plan),
  buildStart(node, all, plan) {
    const catchUp = node.protocol.name === 'canton' ? buildCatchUpSteps(node, plan) : [];
    const offline = node.protocol.name === 'splice' ? buildComposeOfflineStart(node) : undefined;
    return buildStartSteps(node, all, catchUp, offline);
  },
  buildOutsideStart: buildOwnRecordsSteps,
  groups: synchronizerRules,
  ordering: {
    findProblems: findOrdererProblems,
    addWitnesses: withSequencers,
    noteRestored: noteRestoredBlocks,
    listConditions: listOrderingConditions,
    check: checkOrdering,
    watchTest: watchTestedSequencers,
  },
  describeMissing: describeUsersAddedSinceSet,
};
