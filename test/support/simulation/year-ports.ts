import { Readable } from 'node:stream';
import type { Encryption } from '#core/ports.ts';
import { buildInventoryNotes } from '#core/rotation/inventory.ts';
import { buildEncryptionNote } from '#core/rotation/node-keys.ts';
import type { Counter, Reading } from '#core/sets/positions.ts';
import { Captured } from '#core/sets/receipts.ts';
import type { LocalCapture } from '#features/backup/capture/captures.ts';
import { openConfiguredChain } from '#features/backup/chain/source.ts';
import { createComponentCaptureFactory } from '#features/backup/node-captures.ts';
import { archivesCheck, findArchiverStall } from '#features/checks/databases/archives.ts';
import { CHECKS } from '#features/checks/registry.ts';
import { queryLiveInventories } from '#features/restore/survey/inventories.ts';
import { readCurrentPosition } from '#features/restore/survey/parts.ts';
import { NotificationRefused } from '#features/serve/alarms/alarm-board.ts';
import { createReceivers } from '#features/serve/notifications/receivers.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { computeKeyFingerprint } from '#io/crypto/signatures.ts';
import { createKeyFileSigner } from '#local/keys/key-file-signer.ts';
import { fetchAppStatus } from '#protocols/canton/splice/app-status.ts';
import { fetchIdentities } from '#protocols/canton/splice/identities.ts';
import { readIdentityKeys } from '#protocols/canton/splice/identity-keys.ts';
import { storeArtifact } from '#vault/transfer/artifact.ts';
import { generateKeys } from '../sets/toy-sets.ts';
import { replaceFunction } from './replace-function.ts';
import type { ToyDump } from './restores.ts';
import { SEQUENCER, VALIDATOR } from './simulation.ts';
import { openStoreAsVault } from './store.ts';
import { PARTICIPANT_ID, type Year } from './year.ts';

export const SPARE_KEY = 'spare.pem';

const spare = generateKeys();

/** Gives the year its nodes, its pager and a spare machine's key. Returns the function that undoes this. */
export function installYearPorts(year: Year): () => void {
  const undo = [
    replaceFunction(
      readCurrentPosition,
      () =>
        async ({ component }) =>
          readPosition(year, component),
    ),
    replaceFunction(queryLiveInventories, () => async (_, { facts }) => ({
      inventories: new Map(
        'participant.packages' in facts && !year.databaseError ? [['participant', { packages: year.packages }]] : [],
      ),
      unread: new Map(),
      strangers: new Map(),
    })),
    replaceFunction(openConfiguredChain, (usual) => async (...args) => ({
      ...(await usual(...args)),
      ...(year.chainHaltedAt !== undefined && { genesis: '{"config":{"clique":{"period":5}}}' }),
    })),
    installArchiver(year),
    replaceFunction(fetchAppStatus, () => async () => ({ readiness: 'ready' as const })),
    replaceFunction(fetchIdentities, () => async () => {
      if (year.identitiesError !== undefined) throw year.identitiesError;
      const body = Buffer.from('{}');
      const facts = { class: 'plaintext', keys: 1, kmsKeys: [], version: undefined } as const;
      const keyState = readIdentityKeys({ id: PARTICIPANT_ID, keys: [], authorizedStoreSnapshot: '' });
      return { id: PARTICIPANT_ID, fingerprint: sha256(body), body, keyState, ...facts };
    }),
    replaceFunction(createComponentCaptureFactory, (usual) => (ctx, prepared, ports) => (component) => {
      const { url } = prepared.databases.get(component) ?? {};
      return url === undefined
        ? usual(ctx, prepared, ports)(component)
        : createDump(year, component, url, ports.encryption);
    }),
    // Compression runs in another thread, and virtual time would not wait for it.
    replaceFunction(
      storeArtifact,
      (real) => (vault, key, source, form) => real(vault, key, source, { ...form, compress: 'none' }),
    ),
    replaceFunction(createReceivers, () => () => [
      [
        'webhook',
        {
          name: 'the pager',
          send: async ({ node, alarm, state, level, what }) => {
            if (year.trueTime < year.receiverRefusesUntil)
              throw new NotificationRefused('answered 404', 'Check the URL.');
            year.setAlarm(`${node} ${alarm}`, state === 'raised' ? level : undefined, what);
          },
        },
      ],
    ]),
    replaceFunction(createKeyFileSigner, (usual) => async (path) => {
      if (!path.endsWith(SPARE_KEY)) return usual(path);
      const sign = async (bytes: Uint8Array) => Buffer.from(computeKeyFingerprint(spare.publicKey) + sha256(bytes));
      return { ...spare.signer, sign };
    }),
  ];
  return () => {
    for (const each of undo) each();
  };
}

/** Only the judgement of the archiver is real: the rest of its check needs pgBackRest. */
function installArchiver(year: Year): () => void {
  const check = CHECKS.find(({ id }) => id === archivesCheck.id) ?? {};
  const before = { ...check };
  const run = async () => {
    const waitSeconds = Math.round((year.trueTime - (year.archiverHungAt ?? year.trueTime)) / 1000);
    const settings = { major: 15, isOn: true, timeoutSeconds: 60, lastArchived: undefined, recoveryTarget: undefined };
    const stall = findArchiverStall(
      VALIDATOR,
      'main',
      { ...settings, isFailing: false, waitSeconds },
      year.machine.now(),
    );
    return stall === undefined ? [] : [stall];
  };
  Object.assign(check, { run, appliesTo: () => year.archiverHungAt !== undefined });
  return () => void Object.assign(check, before);
}

const isEmpty = (year: Year, component: string): boolean => year.isAppEmpty && component === 'validator-app';

function readPosition(year: Year, component: string): Reading {
  if (component !== SEQUENCER && year.databaseError !== undefined) throw year.databaseError;
  if (isEmpty(year, component)) return { status: 'unknown', reason: 'the database has no tables' };
  const events = year.getEvents(component === SEQUENCER ? SEQUENCER : VALIDATOR);
  const eventTime = String((events.at(-1) ?? 0) * 1000);
  const time = { scope: 'global', value: eventTime, unit: 'microseconds', source: 'simulation' } as const;
  const toOffset = (name: string): Counter => ({
    name,
    value: `${events.length}`,
    unit: 'offset',
    source: 'simulation',
  });
  const known = { status: 'known', role: component } as const;
  if (component === SEQUENCER) return { ...known, identity: SEQUENCER, counters: [{ name: 'position', ...time }] };
  if (component !== 'participant')
    return {
      ...known,
      role: year.apps.includes(component) ? 'app' : component,
      identity: null,
      counters: [toOffset('ingested-offset')],
    };
  const counters = [toOffset('ledger-end'), ...(year.isSplice ? [] : [{ name: 'sequenced-ts', ...time }])];
  return { ...known, identity: PARTICIPANT_ID, counters, ...(year.isSplice && { eventTime }) };
}

function createDump(year: Year, component: string, url: string, encryption: Encryption): LocalCapture {
  return {
    source: { kind: 'postgres', at: url.replace('u@', '') },
    take: async ({ prefix, node }) => {
      const { trueTime, clockTime, machine } = year;
      if (node === VALIDATOR) year.dumpTimes.push(trueTime);
      if (year.dumpMs > 0) await new Promise<void>((resolve) => machine.startTimer(resolve, year.dumpMs));
      const reading = readPosition(year, component);
      const error = component === 'participant' ? year.dumpErrors.shift() : undefined;
      if (error !== undefined) throw error;
      const key = `${prefix}${component}.dump`;
      const dump = Buffer.from(JSON.stringify({ reading, loads: true, takenAt: trueTime } satisfies ToyDump));
      const form = { content: 'pg_dump-custom', compress: 'none', encryption, context: {} } as const;
      const artifact = await storeArtifact(openStoreAsVault(year.vault, machine), key, Readable.from([dump]), form);
      year.captures.set(key, { trueTime, clockTime, events: year.getEvents(node) });
      if (isEmpty(year, component)) year.emptyDumps.add(key);
      const at = machine.now().toISOString();
      const inventory = component === 'participant' ? buildInventoryNotes(year) : {};
      const notes = { ...buildEncryptionNote(encryption), ...inventory };
      return Captured.parse({ startedAt: at, endedAt: at, artifacts: [artifact], reading, versions: {}, notes });
    },
  };
}
