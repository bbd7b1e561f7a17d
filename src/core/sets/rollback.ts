import * as z from 'zod';
import { formatSetId, Instant, NodeName, Seq, Sha256 } from '../names.ts';
import { formatCounterName, formatCounterValue } from '../text/format-counter.ts';
import { GENERATION_ROLES, type Generation, isLaterGeneration } from './generations.ts';
import { getReadingIfKnown, type Reading } from './positions.ts';

/** In place of a counter: the id of an RDS database or EBS volume that was replaced. */
export const SOURCE_COUNTER = 'source';
/** In place of a counter: an earlier identity that a person has given up. */
export const IDENTITY_COUNTER = 'identity';

/** A counter that is lower than in an earlier backup, or one of the two above. */
export const PositionDrop = z.strictObject({
  component: z.string(),
  counter: z.string(),
  scope: z.string().optional(),
  from: z.string(),
  to: z.string(),
});
export type PositionDrop = z.infer<typeof PositionDrop>;

/**
 * `rollbacks/<node>/<n>.json`: the node's position fell, and no restore explains it. Retention keeps the last backup
 * from before, until a later record about the same backup has `acceptedBy`.
 */
export const Rollback = z.strictObject({
  format: z.literal('ledgerhold/rollback/1'),
  node: NodeName,
  /** The number of this record. It and the node must match its key. */
  n: z.int().min(1),
  at: Instant,
  /** The number of the backup that is kept, and its manifest's digest. */
  seq: Seq,
  manifest: Sha256,
  drops: z.array(PositionDrop).min(1),
  acceptedBy: z.string().min(1).optional(),
});
export type Rollback = z.infer<typeof Rollback>;

/** All drops of one record are of one kind. */
export const getRollbackKind = ({ drops: [first] }: Pick<Rollback, 'drops'>): 'source' | 'identity' | 'position' =>
  first?.counter === SOURCE_COUNTER || first?.counter === IDENTITY_COUNTER ? first.counter : 'position';

/**
 * Begins the `scope` of a replacement that a person has accepted before its first backup. Its record stays without
 * `acceptedBy`, so that earlier releases keep the backups from before too.
 */
const ACCEPTED_SCOPE = 'accepted by ';

export const markAccepted = (drop: PositionDrop, by: string): PositionDrop => ({ ...drop, scope: ACCEPTED_SCOPE + by });

/** Who has accepted this replacement before its first backup. */
export const findAcceptor = ({ counter, scope }: PositionDrop): string | undefined =>
  counter === SOURCE_COUNTER && scope?.startsWith(ACCEPTED_SCOPE) ? scope.slice(ACCEPTED_SCOPE.length) : undefined;

/** Whether an open record only keeps the earlier backups, until those of the accepted replacements confirm it. */
export const isProvisional = ({ drops }: Pick<Rollback, 'drops'>): boolean =>
  drops.every((drop) => findAcceptor(drop) !== undefined);

/** The drop in these records with which a person has accepted exactly this replacement. */
export const findAcceptance = (open: readonly Rollback[], { component, to }: PositionDrop): PositionDrop | undefined =>
  open
    .flatMap(({ drops }) => drops)
    .find((each) => each.component === component && each.to === to && findAcceptor(each) !== undefined);

/** Compares two readings of a component. Those of different identities cannot be compared. */
export function listPositionDrops(
  component: string,
  earlier: Reading | undefined,
  later: Reading | undefined,
): PositionDrop[] {
  const [before, now] = [earlier, later].map(getReadingIfKnown);
  if (before === undefined || now === undefined || before.identity !== now.identity) return [];
  if (now.migration !== undefined && before.migration !== undefined && now.migration < before.migration)
    return [{ component, counter: 'migration', from: String(before.migration), to: String(now.migration) }];
  // An app that had a position and has none now was emptied.
  const counters = now.orderOnly ? before.counters.map((each) => ({ ...each, value: '0' })) : now.counters;
  return counters.flatMap(({ name, scope, unit, value }) => {
    const was = before.counters.find((each) => each.name === name && each.scope === scope && each.unit === unit);
    if (was === undefined || BigInt(value) >= BigInt(was.value)) return [];
    return [{ component, counter: name, ...(scope !== undefined && { scope }), from: was.value, to: value }];
  });
}

/** A component's reading, with the generations of the synchronizers that it serves or reads from. */
export interface GenerationPosition {
  readonly reading: Reading;
  readonly generations: readonly Generation[];
}

/** Whether a component's database was replaced by that of its successor, which counts its blocks from the start. */
export function isSucceeded(earlier: GenerationPosition | undefined, later: GenerationPosition | undefined): boolean {
  const role = getReadingIfKnown(later?.reading)?.role ?? '';
  return GENERATION_ROLES.includes(role) && isLaterGeneration(later?.generations[0], earlier?.generations[0]);
}

/** Compares positions within one generation. A lower generation is a drop, whatever its counters are. */
export function listDropsAcrossGenerations(
  component: string,
  earlier: GenerationPosition,
  later: GenerationPosition | undefined,
): PositionDrop[] {
  if (later === undefined || isSucceeded(earlier, later)) return [];

  const lower = later.generations.flatMap((now): PositionDrop[] => {
    const before = earlier.generations.find((each) => isLaterGeneration(each, now));
    if (before === undefined) return [];
    return [
      { component, counter: 'serial', scope: now.synchronizer, from: String(before.serial), to: String(now.serial) },
    ];
  });
  return lower.length > 0 ? lower : listPositionDrops(component, earlier.reading, later.reading);
}

/** Whether the network has migrated between two readings of a component. All offsets of its node then start again. */
export function hasMigrated(earlier: Reading | undefined, later: Reading | undefined): boolean {
  const [before, now] = [earlier, later].map((reading) => getReadingIfKnown(reading)?.migration);
  return before !== undefined && now !== undefined && now > before;
}

/** The counters in microseconds. A stored drop has no unit, and earlier releases reject a record with another field. */
const TIME_COUNTERS: readonly string[] = ['sequenced-ts', 'position'];

export function formatPositionDrop({ component, counter, from, to }: PositionDrop): string {
  if (counter === SOURCE_COUNTER) return `${from} of ${component} was replaced by ${to}`;

  const isTime = TIME_COUNTERS.includes(counter) && [from, to].every((value) => /^-?\d+$/.test(value));
  const unit = isTime ? 'microseconds' : 'offset';
  const [before, after] = [from, to].map((value) => formatCounterValue(value, unit));
  return `${formatCounterName(counter, unit)} of ${component} fell from ${before} to ${after}`;
}

/** `byLog`: the advice for a node whose transaction log has the state from before its fall. `usable`: the backup to restore. */
export function describeRollback(
  { node, seq, drops }: Rollback,
  byLog?: string,
  usable = formatSetId(node, seq),
): { message: string; remedy: string } {
  const kept = formatSetId(node, seq);
  if (isProvisional({ drops }))
    return {
      message: `${drops.map(formatPositionDrop).join(', ')}, which was accepted. The backups of ${node} up to ${kept} are kept until a backup shows the same identity and no lower position`,
      remedy: `If the node has no probe, check that it has all its data, and run \`ledgerhold accept-rollback --node ${node}\` again after its next backup.`,
    };
  if (getRollbackKind({ drops }) === 'source')
    return {
      message: `${node} may have lost its data: ${drops.map(formatPositionDrop).join(', ')}, and no restore is recorded. Backups of the replacement do not count, and those up to ${kept} are kept`,
      remedy: `Restore it: \`ledgerhold restore plan --set ${usable}\`. After the next backup, or if the replacement has all the data, run \`ledgerhold accept-rollback --node ${node}\`.`,
    };
  const restore = byLog ?? `Restore it: \`ledgerhold restore plan --set ${usable}\`.`;
  return {
    message: `${node} has gone back without a recorded restore: ${drops.map(formatPositionDrop).join(', ')}. ${kept}, the last backup from before, is kept`,
    remedy: `${restore} Afterwards, or if the older state is intended, run \`ledgerhold accept-rollback --node ${node}\`.`,
  };
}
