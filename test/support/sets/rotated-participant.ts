import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { FactRow } from '#core/sets/facts.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { DumpedRow } from '#io/postgres/dumped-rows.ts';
import { queryInventoryNotes } from '#protocols/canton/inventory.ts';
import { encodeMessage, wrapVersionedMessage } from '#protocols/canton/protobuf.ts';
import type { IdentitiesDump } from '#protocols/canton/splice/identities-schema.ts';
import { encodeTopologySnapshot, TOPOLOGY } from '#protocols/canton/topology.ts';
import { bytea } from './participant-rows.ts';
import { queryRows, type Tables } from './row-facts.ts';

// A participant of Canton 3.8 that has replaced its signing key and its encryption key, and its sequencer.

const RECORDING = new URL('../../fixtures/canton/rotated-3.8.json', import.meta.url);
const recorded = JSON.parse(readFileSync(RECORDING, 'utf8')) as Record<'participant' | 'sequencer', Tables>;

const PRIVATE = 'common_crypto_private_keys';
const encodePrivateKey = (id: string): Buffer => encodeMessage([1, Buffer.from(id)], [3, randomBytes(120)]);
const privateKeys = (recorded.participant[PRIVATE] ?? []).map((row): FactRow => {
  return { ...row, data: bytea(wrapVersionedMessage(encodePrivateKey(row['key_id'] ?? ''))) };
});
const findKey = (name: string): string => privateKeys.find((row) => row['name'] === name)?.['key_id'] ?? '';

export const ROTATED: Tables = { ...recorded.participant, [PRIVATE]: privateKeys };
export const SEQUENCER: Tables = recorded.sequencer;
export const ROTATED_ID = `PAR::participant2::${findKey('participant2-namespace')}`;
export const SYNCHRONIZER = ROTATED['common_static_strings']?.[1]?.['string'] ?? '';

export const AUTH_KEY = findKey('participant2-sequencer-auth');
export const REVOKED_KEYS = ['participant2-signing', 'participant2-encryption'].map(findKey);
export const NEW_KEYS = ['signing-2', 'encryption-2'].map(findKey);

export const editRows = (tables: Tables, table: string, edit: (row: FactRow) => FactRow | FactRow[]): Tables => ({
  ...tables,
  [table]: (tables[table] ?? []).flatMap<FactRow>(edit),
});

export const omitKeys = (tables: Tables, keys: readonly string[]): Tables =>
  editRows(tables, PRIVATE, (row) => (keys.includes(row['key_id'] ?? '') ? [] : row));

export const omitSerials = (tables: Tables, ...serials: number[]): Tables =>
  editRows(tables, TOPOLOGY, (row) => (serials.includes(Number(row['serial_counter'])) ? [] : row));

export const BEFORE_ROTATION: Tables = omitSerials(omitKeys(ROTATED, NEW_KEYS), 2, 3, 4, 5);

/** What Splice exports: every private key, and only the participant's own store. */
export const exportIdentities = (tables: Tables): IdentitiesDump => ({
  id: ROTATED_ID,
  keys: (tables[PRIVATE] ?? []).map(({ key_id, purpose, name }) => {
    const pair = encodeMessage([purpose === '0' ? 1 : 2, encodeMessage([2, encodePrivateKey(key_id ?? '')])]);
    return { keyPair: wrapVersionedMessage(pair).toString('base64'), name };
  }),
  authorizedStoreSnapshot: encodeTopologySnapshot(
    (tables[TOPOLOGY] ?? []).filter(({ store_id }) => store_id === '1'),
  ).toString('base64'),
  version: '0.11.0',
});

export async function* listDumpedRows(tables: Tables): AsyncGenerator<DumpedRow> {
  for (const table of Object.keys(tables).toSorted())
    for (const row of tables[table] ?? []) yield { database: '', table, row };
}

interface BackupOptions {
  readonly role?: 'participant' | 'mediator' | 'sequencer';
  readonly isDump?: boolean;
  /** Replace the notes. An undefined one is left out. */
  readonly facts?: Readonly<Record<string, string | undefined>>;
}

/** A manifest with the notes that a backup takes of these tables. */
export async function backUp(tables: Tables, options: BackupOptions = {}): Promise<Manifest> {
  const { role = 'participant', isDump = false } = options;
  const notes = {
    ...(await queryInventoryNotes(queryRows(() => tables))),
    'schema.version': '8.0',
    ...(role === 'sequencer' ? { historyScope: SYNCHRONIZER } : { identity: ROTATED_ID, synchronizers: SYNCHRONIZER }),
  };
  const facts = {
    ...Object.fromEntries(Object.entries(notes).map(([name, value]) => [`${role}.${name}`, value])),
    ...options.facts,
  };
  const node = role === 'participant' ? 'validator-1' : 'sync';
  const artifacts = [{ key: `nodes/${node}/runs/1/${role}.${isDump ? 'dump' : 'rds-snapshot.json'}` }];
  return {
    node,
    seq: 7,
    protocol: 'splice',
    components: [{ component: role, role, artifacts }],
    facts: Object.fromEntries(Object.entries(facts).filter(([, value]) => value !== undefined)),
  } as unknown as Manifest;
}
