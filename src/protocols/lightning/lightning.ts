import type { Protocol } from '../protocol.ts';
import { lightningOrdering } from './ordering.ts';
import { buildRecoveryReadingFromFileSize, RECOVERY_CONTENT } from './recovery.ts';
import { deriveNodeIdReadingFromSecret, SECRET_CONTENT } from './secret.ts';
import { parseSettingsReading, SETTINGS_CONTENT } from './settings.ts';

export const lightning: Protocol = {
  ...lightningOrdering,
  laws: [],
  positions: {
    queries: [],
    read: (role) => ({
      status: 'refused',
      reason: `a copy of a Core Lightning database cannot be used as ${role}: an old one loses the funds of the channels`,
    }),
  },
  contents: {
    [SECRET_CONTENT]: deriveNodeIdReadingFromSecret,
    [RECOVERY_CONTENT]: buildRecoveryReadingFromFileSize,
    [SETTINGS_CONTENT]: parseSettingsReading,
  },
  sameIdentity: [],
  // Channels normally close one by one. A sudden drop to zero suggests that the node started without its database.
  losses: { 'emergency-recover.channels': (now, before) => now === 0 && before > 0 },
  outside: {
    channels: {
      remedy: 'Keep a replica running on another machine: `ledgerhold lightning setup` prints the steps.',
      remedyByCause: {
        postgres:
          'Run PostgreSQL with a synchronous standby on another machine, and give the wallet’s role synchronous_commit = on and pg_monitor.',
      },
    },
  },
  restore: {
    maxAgeDays: 3650,
    maxAgeReason: 'our own policy: the secret does not expire, and peers close old channels too',
    loses: [
      'without the newest database: every channel, and the funds of those opened after the backup unless their peers close them',
      'without it, too: payments in flight, the penalty for an old state, invoices and the list of payments',
    ],
    after: { RETIRE_OLD_NODE: 'Never start the old node again.' },
  },
  everyHours: 24,
};
