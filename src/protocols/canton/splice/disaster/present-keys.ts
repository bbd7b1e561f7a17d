import { tryRead } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { DumpCommandPorts } from '#protocols/contracts/ledger-command.ts';
import { getNotedKeyHistory, type NotedKeyHistory } from '../../key-history.ts';
import { isCanton37OrLater, SCHEMA_NOTE } from '../../schema.ts';
import type { IdentitiesDump } from '../identities-schema.ts';
import { type IdentityKeys, mayOmitKeyChanges, readIdentityKeys } from '../identity-keys.ts';
import type { SpliceNode } from '../schema.ts';
import { openIdentityRows } from './derive-identities.ts';
import { NoIdentitiesInDump } from './errors.ts';
import { type Fail, readStoredIdentities } from './stored-identities.ts';

/** Identities, and what is known about the keys that they name. */
export interface CheckedIdentities {
  readonly identities: IdentitiesDump;
  /** Names the backup or database with whose key changes they were corrected. */
  readonly correctedFrom?: string;
  /** Why they may name revoked keys. */
  readonly doubt?: string;
}

/** What the newest backup of the same participant has noted. */
interface NotedKeys extends NotedKeyHistory {
  readonly backup: string;
  /** In the form of `IdentityKeys.held`. */
  readonly held: readonly string[];
  readonly schema: string | undefined;
}

/**
 * Corrects identities that lack key changes: from the notes of a backup, or else from the participant's database or its
 * dump. Those are read only if the notes do not suffice.
 */
export async function ensurePresentKeys(
  node: SpliceNode,
  identities: IdentitiesDump,
  backups: readonly Manifest[],
  ports: DumpCommandPorts,
): Promise<CheckedIdentities> {
  const checked = correctKeysFromNotes(identities, backups);
  const { doubt } = checked;
  if (doubt === undefined) return checked;

  const noted = findNotedKeys(identities.id, readIdentityKeys(identities), backups);
  const failures: string[] = [];
  for (const from of ['database', undefined]) {
    const read = await tryRead(() => correctFromRows(node, identities, { from, noted }, ports));
    if (read.failure === undefined) return read.value;
    failures.push(read.failure.message);
  }
  return { identities, doubt: `${doubt}. They could not be corrected: ${failures.join('; ')}` };
}

/** Needs no database and no key. */
export function correctKeysFromNotes(identities: IdentitiesDump, backups: readonly Manifest[]): CheckedIdentities {
  const keys = readIdentityKeys(identities);
  const noted = findNotedKeys(identities.id, keys, backups);

  const corrected = noted && correctFromNotes(identities, keys, noted);
  if (corrected !== undefined) return { identities: corrected, correctedFrom: `the notes of ${noted?.backup}` };

  const doubt = findDoubt(identities, keys, noted);
  return { identities, ...(doubt !== undefined && { doubt }) };
}

function findNotedKeys(id: string, { isInKms }: IdentityKeys, backups: readonly Manifest[]): NotedKeys | undefined {
  const all = backups.flatMap(({ node, seq, components, facts }): NotedKeys[] => {
    const component = components.find(({ role }) => role === 'participant')?.component;
    const identity = facts[`${component}.identity`] ?? facts['identities.identity'];
    if (component === undefined || `PAR::${identity?.replace(/^PAR::/, '')}` !== id) return [];

    const held = facts[`${component}.${isInKms ? 'kmsKeys' : 'keyIds'}`]?.split(' ') ?? [];
    const schema = facts[`${component}.${SCHEMA_NOTE.version}`];
    return [{ ...getNotedKeyHistory(facts, component), backup: formatSetId(node, seq), held, schema }];
  });
  return all.toSorted((a, b) => (b.serial ?? 0) - (a.serial ?? 0))[0];
}

function correctFromNotes(
  identities: IdentitiesDump,
  keys: IdentityKeys,
  { serial = 1, snapshot, held }: NotedKeys,
): IdentitiesDump | undefined {
  if (snapshot === undefined || serial <= (keys.serial ?? 1)) return undefined;

  const corrected = { ...identities, authorizedStoreSnapshot: snapshot.toString('base64') };
  const after = readIdentityKeys(corrected);
  const hasKeys = keys.isInKms ? held.every((key) => keys.held.includes(key)) : after.lacking.length === 0;
  // A key that the backup lacks may have been announced after it.
  const hasLaterKey = after.hasUnannounced && keys.held.some((key) => !held.includes(key));
  return after.serial === serial && hasKeys && !hasLaterKey ? corrected : undefined;
}

function findDoubt({ version }: IdentitiesDump, keys: IdentityKeys, noted: NotedKeys | undefined): string | undefined {
  const { serial = 1, held, hasUnannounced, lacking } = keys;
  if (lacking.length > 0) return `they name keys that the participant has deleted: ${lacking.join(', ')}`;
  if (noted?.serial !== undefined && noted.serial > serial)
    return `${noted.backup} shows that the participant has changed its keys since`;

  const mayOmit = noted?.schema === undefined ? mayOmitKeyChanges(version) : isCanton37OrLater(noted.schema);
  if (!mayOmit || keys.serial === undefined) return undefined;

  const hasNewerKey =
    noted?.serial === undefined
      ? hasUnannounced || noted?.held.some((key) => !held.includes(key)) === true
      : hasUnannounced && held.some((key) => !noted.held.includes(key));
  return hasNewerKey ? 'the participant has a newer key, which may have replaced one of them' : undefined;
}

async function correctFromRows(
  node: SpliceNode,
  identities: IdentitiesDump,
  { from, noted }: { readonly from: string | undefined; readonly noted: NotedKeys | undefined },
  ports: DumpCommandPorts,
): Promise<CheckedIdentities> {
  const { rows, where } = await openIdentityRows(node, from, ports);
  const fail: Fail = (why) => {
    throw new NoIdentitiesInDump(`${where}: ${why}`);
  };
  const stored = await readStoredIdentities(rows, fail);
  if (stored.id !== identities.id) fail(`it belongs to ${stored.id}`);
  if (stored.problem !== undefined) fail(stored.problem);

  const before = readIdentityKeys(identities);
  const withHistory = { ...identities, authorizedStoreSnapshot: stored.snapshot };
  const after = readIdentityKeys(withHistory);
  const isUnknown = (key: string) => !after.named.has(key) && !stored.held.includes(key);
  const lacksNewerKey = [...before.held, ...(noted?.held ?? [])].some(isUnknown);
  if (
    stored.serial < Math.max(before.serial ?? 1, noted?.serial ?? 1) ||
    (lacksNewerKey && stored.serial === before.serial)
  )
    fail('it is older than the participant’s newest key');

  if (after.lacking.length === 0 && stored.serial === before.serial) return { identities };

  // The export's own keys serve also if those in the database are encrypted.
  const hasKeys = !after.isInKms && after.held.length > 0 && after.lacking.length === 0;
  return { identities: hasKeys ? withHistory : { ...withHistory, keys: stored.extractKeys() }, correctedFrom: where };
}
