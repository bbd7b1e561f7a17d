import { dirname, join } from 'node:path';
import { formatSetId, toInstant } from '#core/names.ts';
import { describeAbsentIdentities, findIdentitiesAbsence } from '#core/sets/absent-identities.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { quoteShellPath } from '#core/text/shell-quote.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { readAllBytes, toByteStream } from '#io/streams/chunks.ts';
import type { DumpCommandPorts, LedgerCommand, LedgerCommandPorts } from '#protocols/contracts/ledger-command.ts';
import { listComponentsWithOwnRecords } from '#protocols/schema/resumes.ts';
import { getBackupInstallation } from '../../installation.ts';
import { type IdentitiesFacts, parseIdentitiesDump, parseIdentitiesFacts } from '../identities-schema.ts';
import { readIdentityKeys } from '../identity-keys.ts';
import type { SpliceNode } from '../schema.ts';
import { readAppRecords } from './app-records.ts';
import { findKubernetes, formatSteps, type ManualStep } from './deployment.ts';
import { IdentitiesUnusable, NameRefused, NoIdentities } from './errors.ts';
import { buildExportSteps } from './export-steps.ts';
import { RecoverJson } from './json.ts';
import { formatLeftBehind, type LeftBehind, readLeftBehind } from './left-behind.ts';
import { buildOnboardingSteps, formatTemporaryValues, inPod, type Onboarding } from './onboarding-steps.ts';
import { PUBLIC_KEY } from './options.ts';
import {
  listReservedIds,
  PARTICIPANT_NAME,
  parseParticipantId,
  type ReservedId,
  reserveParticipantId,
} from './participant-ids.ts';
import { type PartyHint, resolvePartyHint } from './party-hint.ts';
import { type CheckedIdentities, ensurePresentKeys } from './present-keys.ts';
import { buildRotationSteps } from './rotation-steps.ts';
import { planWalletRecovery, type WalletRecovery } from './wallet-steps.ts';
import {
  buildDeduplicationNotice,
  buildOwnRecordsNotice,
  describeExternalParties,
  ONBOARDING_WARNINGS,
} from './warnings.ts';

/** Brings a validator back when no database can be restored: a new participant, with the keys of the old one. */
export const recover: LedgerCommand<SpliceNode, DumpCommandPorts> = {
  name: 'recover',
  schema: RecoverJson,
  summary: 'print the steps to onboard the validator again from its identities, if no database can be restored',
  options: [
    { flags: '--identity <file>', about: 'age identity file to decrypt with, or `kms` for data encrypted by AWS KMS' },
    {
      flags: '--set <set>',
      about: 'node/number, a number, or a scheduled time; default: the newest good one with identities',
    },
    PUBLIC_KEY,
    { flags: '--to <file>', about: 'the new file for the unencrypted identities; default: identities-NAME.json' },
    { flags: '--from <file>', about: 'unencrypted identities from elsewhere, if no backup has any' },
    { flags: '--new-id <name>', about: 'the new participant’s name; default: one that was never used' },
    {
      flags: '--party-hint <hint>',
      about: 'the validator’s party hint; default: read from the app’s database in the backup',
    },
    {
      flags: '--accept-revoked-keys',
      about: 'continue although the identities may name revoked keys, and print the rotation to make afterwards',
    },
    { flags: '--skip-summary', about: 'do not read the old participant to list what the identities leave behind' },
  ],
  run: async (node, ports) => {
    const newId = parseNameOption(ports, 'newId', '--new-id');
    const hint = parseNameOption(ports, 'partyHint', '--party-hint');
    const source = await loadIdentitiesFromFileOrSet(node, ports);
    try {
      const { dump, set, from } = source;
      const fail = (why: string): never => {
        throw new IdentitiesUnusable(from, why);
      };
      const facts = parseIdentitiesFacts(dump, sha256, fail);
      const backups = [await ports.findNewestSet(), set].filter((each) => each !== undefined);
      const checked = await ensurePresentKeys(node, parseIdentitiesDump(dump, fail), backups, ports);
      assertKeysAccepted(checked, from, ports);

      // A file of the operator's is used as it is, and never changed.
      const keptFile = checked.correctedFrom === undefined ? source.path : undefined;
      const chooseFile = async (name: string) =>
        keptFile ?? ports.resolveNewFilePath(getStringOption(ports, 'to') ?? `identities-${name}.json`);
      const { namespace } = parseParticipantId(facts.id);
      const earlier = await listReservedIds(ports.records, namespace);
      const app = await readAppRecords(node, namespace, ports);
      const recorded = getBackupInstallation(set?.facts ?? {});
      const party = resolvePartyHint(
        node,
        { id: facts.id, given: hint, recorded: recorded.partyHint, earlier, app },
        ports,
      );
      const leftBehind = await readLeftBehind(node, facts.id, ports);
      const chooseValuesFile = async (name: string) =>
        findKubernetes(node.deployment) &&
        ports.resolveNewFilePath(join(dirname(await chooseFile(name)), `values-${name}.yaml`));
      const reserved = await reserveParticipantId(ports.records, {
        name: newId,
        isKnown: createUsedNameCheck(dump, facts.id),
        assertUsable: (name) => Promise.all([chooseFile(name), chooseValuesFile(name)]),
        about: {
          node: node.name,
          from: facts.id,
          ...(set && { set: from }),
          partyHint: party.hint,
          by: ports.person,
          at: toInstant(ports.now()),
        },
      });
      const { name } = parseParticipantId(reserved.id);
      const ownParty = `${party.hint}::${namespace}`;
      // Splice looks for the parties only on the participant that the identities name.
      const mayHaveMoved = earlier.some((each) => each.from === facts.id);
      const partiesToMigrate = mayHaveMoved ? [...new Set([ownParty, ...app.parties])] : undefined;
      const valuesFile = await chooseValuesFile(name);
      if (valuesFile !== undefined)
        await ports.writeSecret(
          valuesFile,
          toByteStream(Buffer.from(formatTemporaryValues(reserved.id, partiesToMigrate))),
        );
      const file = await chooseFile(name);
      if (keptFile === undefined) await writeIdentities(file, checked, dump, ports);
      const wallets = planWalletRecovery({ node: node.name, url: node.identities.url, namespace }, app, ownParty);
      const onboarding: Onboarding = {
        id: reserved.id,
        partyHint: party.hint,
        migrationId: [set?.facts['identities.migrationId'], recorded.migrationId].find((id = '') => /^\d+$/.test(id)),
        file,
        valuesFile,
        partiesToMigrate,
        exportSteps: buildExportSteps(node, reserved, leftBehind, ports),
        walletSteps: wallets.steps,
        rotationSteps: checked.doubt === undefined ? [] : listRotationSteps(node, reserved.id, facts, ports),
        backup: ports.formatCommand(`backup --node ${node.name} --reason config-change`),
        podExec: ports.podExec,
      };
      const recovery = { taken: reserved, earlier, party, from, facts, checked, wallets, leftBehind, onboarding };
      return buildRecoveryResult(node, recovery);
    } finally {
      source.dump.fill(0);
    }
  },
  checkRestore: async ({ facts }, records) => {
    // An id read from the participant's database lacks the `PAR::` prefix, so add the prefix where it is missing.
    const ids = Object.entries(facts).flatMap(([name, id]) =>
      name.endsWith('.identity') ? [`PAR::${id.replace(/^PAR::/, '')}`] : [],
    );
    const old = ids.find((id) => parseParticipantId(id).namespace !== '');
    const reserved = old === undefined ? [] : await listReservedIds(records, parseParticipantId(old).namespace);
    return reserved
      .filter(({ from }) => from === old)
      .map(
        ({ id, from, at, by }) =>
          `\`splice recover\` named ${parseParticipantId(id).name} as the replacement of its participant ${parseParticipantId(from).name} (${at}, by ${by}). If the replacement was ever started, it hosts the parties: do not restore this backup`,
      );
  },
};

/** Unencrypted identities. */
interface LoadedIdentities {
  readonly dump: Buffer;
  /** Names the set or file in messages. */
  readonly from: string;
  readonly set?: Manifest;
  /** Of the file that has them. */
  readonly path?: string;
}

/** Rejects with `NoIdentities`, or if the `--to` file already exists. */
async function loadIdentitiesFromFileOrSet({ name }: SpliceNode, ports: LedgerCommandPorts): Promise<LoadedIdentities> {
  const fromPath = getStringOption(ports, 'from');
  const to = getStringOption(ports, 'to');
  if (fromPath !== undefined) {
    const { path, bytes } = await ports.readUserFile(fromPath, MAX_BYTES);
    assertNoByteOrderMark(path, bytes);
    return { dump: bytes, from: path, path };
  }
  // Fail early if the file cannot be written, before anything is decrypted.
  if (to !== undefined) await ports.resolveNewFilePath(to);
  const newest = await ports.findNewestSet();
  const absence = newest && findIdentitiesAbsence(newest);
  if (getStringOption(ports, 'set') === undefined) {
    if (newest === undefined) throw new NoIdentities(name, 'the vault has none that can be read');
    if (absence !== undefined && absence.lastIn === undefined)
      throw new NoIdentities(name, describeAbsentIdentities(absence));
  }
  const { set, bytes } = await ports.openComponent('identities');
  const dump = await readAllBytes(bytes);
  return { dump, from: formatSetId(set.node, set.seq), set };
}

function assertKeysAccepted({ identities, doubt }: CheckedIdentities, from: string, ports: LedgerCommandPorts): void {
  if (doubt === undefined) return;

  const derive = 'Extract them from a dump with the present keys: `ledgerhold splice derive-identities --from FILE`.';
  // Splice signs with each key that the identities name.
  if (readIdentityKeys(identities).lacking.length > 0) {
    const earlier = 'take them from a backup from before the deletion, with --set and --accept-revoked-keys';
    throw new IdentitiesUnusable(from, doubt, `${derive} Without one, ${earlier}.`);
  }
  if (ports.options['acceptRevokedKeys'] === true) return;

  const accept = 'add --accept-revoked-keys: the coins come back, and the steps end with a rotation of the keys';
  throw new IdentitiesUnusable(
    from,
    `their keys may be revoked, because ${doubt}`,
    `${derive} Without one, ${accept}.`,
  );
}

async function writeIdentities(
  file: string,
  { identities, correctedFrom }: CheckedIdentities,
  unchanged: Buffer,
  ports: LedgerCommandPorts,
): Promise<void> {
  const bytes = correctedFrom === undefined ? unchanged : Buffer.from(`${JSON.stringify(identities, undefined, 2)}\n`);
  try {
    await ports.writeSecret(file, toByteStream(bytes));
  } finally {
    if (bytes !== unchanged) bytes.fill(0);
  }
}

function listRotationSteps(
  { name }: SpliceNode,
  id: string,
  facts: IdentitiesFacts,
  ports: LedgerCommandPorts,
): ManualStep[] {
  const format = (args: string) => inPod(ports.podExec, ports.formatCommand(`${args} --node ${name}`));
  return buildRotationSteps({
    id,
    keys: facts.keyState.announced,
    begin: format('rotation begin'),
    backup: format('backup'),
  });
}

/** The new participant gets the file unchanged, so it must be plain UTF-8. */
function assertNoByteOrderMark(path: string, bytes: Buffer): void {
  if (!/^(?:\xef\xbb\xbf|\xff\xfe|\xfe\xff)/.test(bytes.toString('latin1', 0, 3))) return;
  bytes.fill(0);
  const why = 'the file begins with a byte order mark, as PowerShell and some editors write it';
  throw new IdentitiesUnusable(path, why, `Convert it with \`dos2unix ${quoteShellPath(path)}\`, and run this again.`);
}

/** Maximum size of an identities file; the same limit applies when identities are captured from a validator. */
const MAX_BYTES = 4 * 2 ** 20;

interface Recovery {
  readonly taken: ReservedId;
  readonly earlier: readonly ReservedId[];
  readonly party: PartyHint;
  /** The set or file that had the identities. */
  readonly from: string;
  readonly facts: IdentitiesFacts;
  readonly checked: CheckedIdentities;
  readonly wallets: WalletRecovery;
  /** Or why it is not known. */
  readonly leftBehind: LeftBehind | string;
  readonly onboarding: Onboarding;
}

function buildRecoveryResult(node: SpliceNode, recovery: Recovery) {
  const { taken: reserved, earlier, party, from, facts, checked, wallets, leftBehind, onboarding } = recovery;
  const { correctedFrom, doubt } = checked;
  const { file, valuesFile, partiesToMigrate } = onboarding;
  const ofApps = listComponentsWithOwnRecords(node).map((component) => buildOwnRecordsNotice(node.name, component));
  const notices = [buildDeduplicationNotice(node.name), ...ofApps, ...wallets.notices];
  const cautions = [
    ...listKeyCautions(checked),
    ...notices.map(({ message }) => message),
    describeExternalParties(party.hint === parseParticipantId(facts.id).name),
    ...ONBOARDING_WARNINGS,
  ];
  const steps = buildOnboardingSteps(node, onboarding);
  const data = {
    node: node.name,
    set: reserved.set ?? null,
    from: reserved.from,
    participant: reserved.id,
    partyHint: party.hint,
    partyHintSource: party.source,
    file,
    keys: facts.class,
    keysCorrectedFrom: correctedFrom ?? null,
    mayNameRevokedKeys: doubt !== undefined,
    usedBefore: earlier.map(({ id }) => id),
    valuesFile: valuesFile ?? null,
    partiesToMigrate: partiesToMigrate ?? null,
    walletUsers: wallets.users ?? null,
    wallets: wallets.bindings,
    leftBehind: typeof leftBehind === 'string' ? null : leftBehind,
    notices,
    cautions,
    steps,
  };
  const text = [
    `${node.name} is ready to be onboarded again as a new participant, with the identities in ${from}.`,
    '',
    `  old participant  ${reserved.from}`,
    `  new participant  ${reserved.id}`,
    `  party hint       ${party.hint}, ${party.source}`,
    `  identities       ${file}`,
    ...(facts.class === 'kms'
      ? [`  keys             in KMS, which the new participant must use too: ${facts.kmsKeys.join(', ')}`]
      : ['                   They are not encrypted: whoever reads this file can act as the validator.']),
    ...(correctedFrom === undefined
      ? []
      : [`  key changes      added from ${correctedFrom}, because the export lacked them`]),
    ...(valuesFile === undefined ? [] : [`  temporary values ${valuesFile}`]),
    ...earlier.map(({ id, at, by }) => `  used before      ${parseParticipantId(id).name}, given out ${at} to ${by}`),
    ...(earlier.length === 0
      ? []
      : ['                   If one of these recoveries is still in progress, do not start another.']),
    '',
    ...formatLeftBehind(leftBehind),
    'If a backup of databases is usable, restore that instead.',
    '',
    'Before you start:',
    ...cautions.map((caution) => `  - ${caution}`),
    '',
    ...formatSteps(steps),
  ];
  return { code: 'READY_TO_ONBOARD', data, text };
}

function listKeyCautions({ identities, doubt }: CheckedIdentities): string[] {
  if (doubt !== undefined)
    return [
      `The keys may be revoked, because ${doubt}. Whoever has a revoked key can use it again until you have made the rotation in the steps.`,
    ];

  return readIdentityKeys(identities).hasUnannounced
    ? [
        'The participant had a key that it had not announced. If you announced it after the last backup, the new participant gets the revoked key back: then repeat that rotation, as in docs/rotation.md.',
      ]
    : [];
}

/** Returns a test for names in the old participant's topology. Those were used, even if the vault has no record. */
function createUsedNameCheck(identitiesDump: Buffer, oldParticipantId: string): (name: string) => boolean {
  const { authorizedStoreSnapshot = '' } = JSON.parse(identitiesDump.toString()) as {
    readonly authorizedStoreSnapshot?: string;
  };
  const topology = Buffer.from(authorizedStoreSnapshot, 'base64');
  const { name: old, namespace } = parseParticipantId(oldParticipantId);
  return (name) => name === old || topology.includes(`${name}::${namespace}`);
}

const getStringOption = ({ options }: LedgerCommandPorts, name: string): string | undefined =>
  typeof options[name] === 'string' ? options[name] : undefined;

function parseNameOption(ports: LedgerCommandPorts, option: string, flag: string): string | undefined {
  const name = getStringOption(ports, option);
  if (name !== undefined && !PARTICIPANT_NAME.test(name)) throw new NameRefused(flag, name);
  return name;
}
