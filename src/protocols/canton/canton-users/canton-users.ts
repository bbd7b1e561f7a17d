import type { Protocol } from '../../protocol.ts';
import { parseUsersReading, USERS_CONTENT } from './document.ts';
import { cantonUsersOrdering } from './ordering.ts';

/** A participant's users. They are cheap to fetch, so they are captured far more often than its databases. */
export const cantonUsers: Protocol = {
  ...cantonUsersOrdering,
  laws: [],
  positions: {
    queries: [],
    read: (role) => ({
      status: 'refused',
      reason: `the ${role} of a participant are backed up by its API, not from a database`,
    }),
  },
  contents: { [USERS_CONTENT]: parseUsersReading },
  sameIdentity: [],
  restore: {
    maxAgeDays: 365,
    maxAgeReason: 'our own policy: users and rights do not expire, but an old list has people who have left',
    loses: [
      'users and rights that were created after the backup',
      'users of other identity providers: the API shows them only to a login of theirs',
      'packages themselves: the document has only their ids',
    ],
    steps: { stop: [], start: [] },
    after: {
      RESTORE_USERS:
        'Run `ledgerhold restore users` when the restored participant runs: it creates what is missing there.',
    },
  },
  everyHours: 0.25,
};
