import { formatSetId, toInstant } from '../../../core/names.ts';
import { formatKubectl } from '../../../core/restore/deployments.ts';
import { describeAbsentIdentities, findIdentitiesAbsence } from '../../../core/sets/absent-identities.ts';
import type { Manifest } from '../../../core/sets/manifest.ts';
import { quoteShellArg, quoteShellPath } from '../../../core/shell-quote.ts';
import { readAllBytes, toByteStream } from '../../../io/chunks.ts';
import { sha256 } from '../../../io/digest.ts';
import type { DumpCommandPorts, LedgerCommand, LedgerCommandPorts } from '../../ledger-command.ts';
import { type IdentitiesFacts, parseIdentitiesFacts } from '../identities-schema.ts';
import type { SpliceNode } from '../schema.ts';
import {
  buildStartCommand,
  type Compose,
  explainPlaceholders,
  formatSteps,
  hasOption,
  hasSponsorOptionInStartCommand,
  type Kubernetes,
  type ManualStep,
  parsePartyHint,
  SPLICE_FOLDER,
  wrapInComposeDir,
} from './deployment.ts';
import { IdentitiesUnusable, NameRefused, NoIdentities } from './errors.ts';
import { RecoverJson } from './json.ts';
import { PUBLIC_KEY } from './options.ts';
import {
  listReservedIds,
  PARTICIPANT_NAME,
  parseParticipantId,
  type ReservedId,
  reserveParticipantId,
} from './participant-ids.ts';
import { type PartyHint, resolvePartyHint } from './party-hint.ts';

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
  ],
  run: async (node, ports) => {
    const newId = parseNameOption(ports, 'newId', '--new-id');
    const hint = parseNameOption(ports, 'partyHint', '--party-hint');
    const source = await loadIdentitiesFromFileOrSet(node, ports);
    try {
      const { dump, set, from } = source;
      const facts = parseIdentitiesFacts(dump, sha256, (why) => {
        throw new IdentitiesUnusable(from, why);
      });
      const earlier = await listReservedIds(ports.records, parseParticipantId(facts.id).namespace);
      const party = await resolvePartyHint(node, { id: facts.id, given: hint, earlier }, ports);
      const reserved = await reserveParticipantId(ports.records, {
        name: newId,
        isKnown: createUsedNameCheck(dump, facts.id),
        assertUsable: source.chooseFile,
        about: {
          node: node.name,
          from: facts.id,
          ...(set && { set: from }),
          partyHint: party.hint,
          by: ports.person,
          at: toInstant(ports.now()),
        },
      });
      const file = await source.prepareFile(parseParticipantId(reserved.id).name);
      const migrationId = set?.facts['identities.migrationId'];
      const backup = ports.formatCommand(`backup --node ${node.name} --reason config-change`);
      return buildRecoveryResult(node, { taken: reserved, earlier, party, file, from, facts, migrationId, backup });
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
  /** Resolves to the path that `prepareFile` would return, without writing. Rejects if a new file's path is taken. */
  chooseFile(newParticipantName: string): Promise<string>;
  /** Writes the identities to a file unless they came from one, and resolves to its path. */
  prepareFile(newParticipantName: string): Promise<string>;
}

/** Rejects with `NoIdentities`, or if the `--to` file already exists. */
async function loadIdentitiesFromFileOrSet({ name }: SpliceNode, ports: LedgerCommandPorts): Promise<LoadedIdentities> {
  const fromPath = getStringOption(ports, 'from');
  const to = getStringOption(ports, 'to');
  if (fromPath !== undefined) {
    const { path, bytes } = await ports.readUserFile(fromPath, MAX_BYTES);
    assertNoByteOrderMark(path, bytes);
    return { dump: bytes, from: path, chooseFile: async () => path, prepareFile: async () => path };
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
  const resolveIdentitiesFilePath = (newParticipantName: string) =>
    ports.resolveNewFilePath(to ?? `identities-${newParticipantName}.json`);
  const writeIdentitiesFile = async (newParticipantName: string): Promise<string> => {
    const file = await resolveIdentitiesFilePath(newParticipantName);
    await ports.writeSecret(file, toByteStream(dump));
    return file;
  };
  return {
    dump,
    from: formatSetId(set.node, set.seq),
    set,
    chooseFile: resolveIdentitiesFilePath,
    prepareFile: writeIdentitiesFile,
  };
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
  readonly file: string;
  /** The set or file that had the identities. */
  readonly from: string;
  readonly facts: IdentitiesFacts;
  readonly migrationId: string | undefined;
  /** The command line that the operator runs to back up the recovered node. */
  readonly backup: string;
}

function buildRecoveryResult(node: SpliceNode, recovery: Recovery) {
  const { taken: reserved, earlier, party, file, from, facts } = recovery;
  const steps = buildRecoverySteps(node, recovery);
  const data = {
    node: node.name,
    set: reserved.set ?? null,
    from: reserved.from,
    participant: reserved.id,
    partyHint: party.hint,
    partyHintSource: party.source,
    file,
    keys: facts.class,
    usedBefore: earlier.map(({ id }) => id),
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
    ...earlier.map(({ id, at, by }) => `  used before      ${parseParticipantId(id).name}, given out ${at} to ${by}`),
    ...(earlier.length === 0
      ? []
      : ['                   If one of these recoveries is still in progress, do not start another.']),
    '',
    'This brings back Canton Coin and names. It does not bring back data of other applications, external parties, or',
    'parties that other participants host too. If a backup of databases is usable, restore that instead.',
    '',
    ...formatSteps(steps),
  ];
  return { code: 'READY_TO_ONBOARD', data, text };
}

function buildRecoverySteps(node: SpliceNode, recovery: Recovery): ManualStep[] {
  const { compose, kubernetes } = node.deployment ?? {};
  const removeCommand = `rm ${quoteShellPath(recovery.file)}`;
  const deploymentSteps =
    kubernetes === undefined
      ? buildComposeRecoverySteps(node, compose ?? SPLICE_FOLDER, recovery)
      : buildKubernetesRecoverySteps(kubernetes, recovery);
  const participant = node.participant === undefined ? '' : `, and participant: ${recovery.taken.id}`;
  return [
    ...deploymentSteps.before,
    { title: `Keep the new id at each later start: ${deploymentSteps.later}`, lines: [] },
    {
      title: `When the wallet shows the old balance, name the new databases in the config${participant}. Then back up the new participant:`,
      lines: [recovery.backup],
    },
    // Remove the file only after the set is sealed, because until then it may be the only copy.
    {
      title: `When that backup has finished, remove the unencrypted keys${deploymentSteps.first}:`,
      lines: [removeCommand, ...deploymentSteps.forget],
    },
  ];
}

interface DeploymentRecoverySteps {
  readonly before: readonly ManualStep[];
  /** Text for the title of the step that removes the unencrypted keys: what to do before running its commands. */
  readonly first: string;
  readonly forget: readonly string[];
  readonly later: string;
}

const EMPTY_DATABASES =
  'Give the new participant and its app empty databases on a new server: Splice may refuse to create one on the old server. Keep the old ones.';

function buildComposeRecoverySteps(
  { identities }: SpliceNode,
  compose: Compose,
  { taken: reserved, party, file, migrationId = '' }: Recovery,
): DeploymentRecoverySteps {
  const name = parseParticipantId(reserved.id).name;
  const hasUnsafeAuth = identities.auth !== undefined && 'unsafe' in identities.auth;
  const defaults = {
    ...(!hasSponsorOptionInStartCommand(compose) && !hasUnsafeAuth && { '-a': null }),
    '-s': 'SPONSOR_SV_URL',
    '-p': party.hint,
    // Add `-m` (migration id) only if the configured start command has no arguments of its own: newer scripts need no
    // `-m`, and name the database after it. A set from a network that uses serials has no numeric migration id.
    ...(!hasSponsorOptionInStartCommand(compose) && { '-m': /^\d+$/.test(migrationId) ? migrationId : 'MIGRATION_ID' }),
  };
  // `start.sh` uses the last `-p` (party hint). The configured one may differ, or be a variable that is unset here.
  const hasOtherHint = hasOption(compose.start, '-p') && parsePartyHint(compose.start) !== party.hint;
  const hint = hasOtherHint ? ['-p', party.hint] : [];
  const start = buildStartCommand(compose, defaults, [...hint, '-o', '', '-i', file, '-P', name, '-w']);
  return {
    before: [
      {
        title: 'Stop the old node. It must never run again, on any machine:',
        lines: [wrapInComposeDir(compose, compose.stop)],
      },
      { title: EMPTY_DATABASES, lines: [] },
      { title: `Start the new one. It needs no new onboarding secret.${explainPlaceholders(start)}`, lines: [start] },
    ],
    first: '',
    forget: [],
    later: `-P ${name}, ${hasOtherHint ? `-p ${party.hint}, ` : ''}and the same -m if there is one, but neither -i nor its file.`,
  };
}

const SECRET = 'participant-bootstrap-dump';

function buildKubernetesRecoverySteps(
  kubernetes: Kubernetes,
  { taken: reserved, party, file }: Recovery,
): DeploymentRecoverySteps {
  const name = parseParticipantId(reserved.id).name;
  const control = formatKubectl(kubernetes);
  const all = kubernetes.deployments.map((each) => quoteShellArg(`deployment/${each}`)).join(' ');
  return {
    before: [
      {
        title: 'Stop the old node. It must never run again, anywhere:',
        lines: [`${control} scale --replicas=0 ${all}`],
      },
      { title: EMPTY_DATABASES, lines: [] },
      {
        title: 'Give the identities to the cluster:',
        lines: [`${control} create secret generic ${SECRET} --from-file=content=${quoteShellPath(file)}`],
      },
      {
        title: 'Put this into the values of splice-validator:',
        lines: [
          'participantIdentitiesDumpImport:',
          `  secretName: ${SECRET}`,
          `  newParticipantIdentifier: ${name}`,
          'migrateValidatorParty: true',
          `nodeIdentifier: ${name}`,
          `validatorPartyHint: ${party.hint}`,
        ],
      },
      {
        title: 'And this into the values of splice-participant:',
        lines: [
          `nodeIdentifier: ${name}`,
          'enableRepairCommands: true  # from Splice 0.10 on: the contracts cannot be imported without it',
        ],
      },
      { title: 'Install both charts as usual. They need no new onboarding secret.', lines: [] },
    ],
    first: '. First take participantIdentitiesDumpImport out of the values, and upgrade the chart',
    forget: [`${control} delete secret ${SECRET}`],
    later: `nodeIdentifier: ${name}`,
  };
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
