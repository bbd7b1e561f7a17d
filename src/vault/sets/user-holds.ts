import { toInstant } from '#core/names.ts';
import { formatUserHolder, HELD_FOREVER, type Hold, HoldStatement, parseUserHolder } from '#core/sets/hold.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { type SigningPorts, storeSignerPublicKey } from '../logs/trust.ts';
import { putHoldStatement, type StoredStatement } from './hold-statements.ts';
import { placeRetentionHold, readPlainHolds } from './holds.ts';

type Backup = Pick<Manifest, 'seq' | 'slot'>;

/** A hold of `ledgerhold hold` that is in force. */
export interface UserHold {
  readonly id: string;
  readonly seq: number;
  /** Why retention keeps the backup. */
  readonly text: string;
}

export interface HoldRecords {
  /** Only the releases that have taken effect. */
  readonly statements: readonly StoredStatement[];
  /** As `readPlainHolds` returns them. */
  readonly plain: readonly Hold[];
}

const listReleases = (statements: readonly StoredStatement[]) =>
  statements.filter(({ act, isTrusted }) => act === 'release' && isTrusted);

/** The slots of the backups whose pin has ended. */
export const listReleasedSlots = (statements: readonly StoredStatement[]): ReadonlySet<string> =>
  new Set(listReleases(statements).map(({ slot }) => slot));

/** A hold is in force while its signed statement or its plain record is. So losing or forging one of them ends nothing. */
export function listUserHolds({ statements, plain }: HoldRecords, backups: readonly Backup[], now: Date): UserHold[] {
  const ended = new Set(listReleases(statements).flatMap(({ ends = [] }) => ends));
  const signed = statements
    .filter(({ act, id }) => act === 'hold' && !ended.has(id))
    .filter(({ until = HELD_FOREVER }) => Date.parse(until) > now.getTime())
    .flatMap(({ id, slot, reason, by, until }) => {
      const text = `on hold${until === undefined ? '' : ` until ${until}`}: ${reason} (${by})`;
      return backups.filter((backup) => backup.slot === slot).map(({ seq }) => ({ id, seq, text }));
    });
  const unsigned = plain.flatMap(({ by, seq }) => {
    const id = parseUserHolder(by);
    const isSigned = signed.some((each) => each.id === id && each.seq === seq);
    return id === undefined || isSigned ? [] : [{ id, seq, text: `on hold: ${id}, without a signed statement` }];
  });
  return [...signed, ...unsigned];
}

type Fields = Pick<HoldStatement, 'reason' | 'by'>;

async function signStatement(ports: SigningPorts, { network, node, seq, slot }: Manifest, fields: object) {
  const signer = await storeSignerPublicKey(ports.vault, ports.signer);
  const about = { network, node, seq, slot, at: toInstant(ports.clock.now()), signer };
  return putHoldStatement(ports, HoldStatement.parse({ format: 'ledgerhold/hold-statement/1', ...about, ...fields }));
}

/** Resolves to the hold's id. Without `until` it lasts until it is released. */
export async function placeUserHold(ports: SigningPorts, backup: Manifest, fields: Fields, until?: Date) {
  const id = await signStatement(ports, backup, { act: 'hold', ...fields, ...(until && { until: toInstant(until) }) });
  const { node, seq } = backup;
  await placeRetentionHold({ node, seq, by: formatUserHolder(id), until: until ?? new Date(HELD_FOREVER) }, ports);
  return id;
}

/** Ends these holds and the backup's pin. The statement comes last, so an interrupted release ends nothing. */
export async function releaseBackup(ports: SigningPorts, backup: Manifest, fields: Fields, ends: readonly string[]) {
  const now = ports.clock.now();
  for (const hold of await readPlainHolds(ports.vault, backup.node, now))
    if (ends.map(formatUserHolder).includes(hold.by)) await placeRetentionHold({ ...hold, until: now }, ports);
  await signStatement(ports, backup, { act: 'release', ...fields, ends });
}
