import { ABSENT_CONTENT } from '#core/sets/absent-identities.ts';
import type { Protocol } from '../../protocol.ts';
import { VOLUME_CONTENTS } from '../../schema/volumes.ts';
import { anyAppReader } from '../apps.ts';
import {
  canton,
  createIngestedOffsetInvariant,
  HOLD_APPS,
  LEDGER_QUERIES,
  OUTSIDE_READER,
  RESTART_APPS,
  RETIRE_OLD_NODE,
  SEND_TEST,
} from '../canton.ts';
import { findHealthProblem } from '../health.ts';
import { createPositionReader } from '../read.ts';
import { findRefusal } from '../refusals.ts';
import { RECORD_TIME_QUERY } from '../relations.ts';
import { appReader, ledgerReader } from '../roles.ts';
import { deduplicationWaits } from '../waits.ts';
import { buildComposeEnvironment } from './compose.ts';
import { parseAbsenceReading, parseIdentitiesReading } from './identities.ts';
import { spliceOrdering } from './ordering.ts';
import { findOutdatedExport } from './outdated-export.ts';

const REPAIR = 'onboard the validator again from its identities: `ledgerhold splice recover`';

const ONBOARD_USERS =
  'Onboard the users again that were onboarded after the backup, each with their old party (docs/protocols/splice.md#wallet-users), and redo changes to synchronizer connections.';
const AFTER_UPGRADE =
  'If there was a logical synchronizer upgrade since the backup, the old synchronizer must still be running. Otherwise onboard again from the identities, with `ledgerhold splice recover`.';

/**
 * A validator of the Canton Network: Canton's participant with its apps. Others run its synchronizer, so no position
 * is compared with a sequencer. Supports Splice 0.4 and later. In older versions, `ledger_end` is hexadecimal text, and
 * reads as unknown.
 */
export const splice: Protocol = {
  ...spliceOrdering,
  laws: [
    createIngestedOffsetInvariant('validator-app'),
    { ...createIngestedOffsetInvariant('app'), id: 'app-before-ledger-end' },
  ],
  positions: createPositionReader([...LEDGER_QUERIES, RECORD_TIME_QUERY], {
    'validator-app': appReader,
    participant: ledgerReader,
    app: anyAppReader,
  }),
  contents: {
    'splice-identities-json': parseIdentitiesReading,
    ...VOLUME_CONTENTS,
    [ABSENT_CONTENT]: parseAbsenceReading,
  },
  sameIdentity: [['identities', 'participant']],
  findOutdatedIdentities: findOutdatedExport,
  refusals: { role: 'sequencer', find: findRefusal },
  restore: {
    maxAgeDays: 30,
    maxAgeReason:
      'stated policy of Splice’s documentation: sequencers are pruned after 30 days, and a participant that is further ' +
      'behind cannot catch up (no API shows the real limit)',
    loses: [
      'users and wallets onboarded after the backup',
      ...canton.restore.loses,
      'the rewards of the rounds that close while the validator is down or catching up',
    ],
    after: { AFTER_UPGRADE, RETIRE_OLD_NODE, HOLD_APPS, ONBOARD_USERS, RESTART_APPS, SEND_TEST },
    scopes: {
      ...canton.restore.scopes,
      AFTER_UPGRADE: { settledBy: 'moving' },
      // A run that waits for the app then names the affected users itself.
      ONBOARD_USERS: { role: 'participant', settledBy: 'reads' },
    },
    findHealthProblem,
    waits: deduplicationWaits,
    outsideReader: OUTSIDE_READER,
    repairs: {
      app: 'reset its state, so that it reads its participant again',
      'validator-app': REPAIR,
      participant: REPAIR,
    },
    composeEnvironment: buildComposeEnvironment,
  },
  everyHours: 4,
};
