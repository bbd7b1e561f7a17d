/** The expired backups that an audit must look for, although the one before may not have seen them whole. */

import { type Audit, hasNumber } from '#core/audit/audit.ts';
import { ignoreViolation } from '#core/errors.ts';
import { readAcceptedLosses } from '../sets/accepted-losses.ts';
import { readHoldStatements } from '../sets/hold-statements.ts';
import { listUserHolds } from '../sets/user-holds.ts';
import type { AuditRequest } from './request.ts';

export interface WatchedBackups {
  /** By number: when the oldest hold that is in force was placed, in milliseconds. */
  readonly heldSince: ReadonlyMap<number, number>;
  /** The copies whose loss was accepted. A person may put one back. */
  readonly givenUp: ReadonlySet<number>;
  /** Of those, the ones that an audit has seen whole since. Their acceptance excuses no further loss. */
  readonly putBack: ReadonlySet<number>;
}

export const NONE_WATCHED: WatchedBackups = { heldSince: new Map(), givenUp: new Set(), putBack: new Set() };

/** `stored`: the backups that the last audit expects to be found again. */
export async function readWatchedBackups(
  request: AuditRequest,
  node: string,
  stored: Audit['nodes'][string]['stored'] | undefined,
): Promise<WatchedBackups> {
  const { vault, firstVault, trust, role, previous, clock } = request;

  const statements = (await readHoldStatements(firstVault ?? vault, node, trust).catch(ignoreViolation)) ?? [];
  const inForce = new Set(listUserHolds({ statements, plain: [] }, statements, clock.now()).map(({ id }) => id));
  const holds = statements.filter(({ id }) => inForce.has(id)).toReversed();
  const heldSince = new Map(holds.map(({ seq, at }) => [seq, Date.parse(at)]));
  if (role === 'first') return { ...NONE_WATCHED, heldSince };

  // The second account does not take the first one's word for an acceptance.
  const acceptances = firstVault === undefined ? [] : await readAcceptedLosses(firstVault, node, trust);
  const aboutCopies = acceptances.filter((statement) => statement.vault !== 'first');
  const inAudit = (previous?.losses ?? []).filter((loss) => loss.node === node && loss.acceptedAt !== undefined);
  const givenUp = new Set([...aboutCopies, ...inAudit].flatMap(({ seq }) => seq ?? []));

  const lastAuditMs = Date.parse(previous?.completedAt ?? '');
  const acceptedLately = aboutCopies.filter(({ at }) => Date.parse(at) >= lastAuditMs).map(({ seq }) => seq);
  const putBack = aboutCopies
    .map(({ seq }) => seq)
    .filter((seq) => hasNumber(stored, seq) && !acceptedLately.includes(seq));

  return { heldSince, givenUp, putBack: new Set(putBack) };
}
