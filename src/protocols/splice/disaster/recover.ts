import { type Instant, setId } from '../../../core/names.ts';
import { absenceIn, absenceText } from '../../../core/sets/absent-identities.ts';
import type { Manifest } from '../../../core/sets/manifest.ts';
import { pathWord, shellWord } from '../../../core/shell-word.ts';
import { sha256 } from '../../../io/digest.ts';
import type { DumpVerbPorts, LedgerVerb, VerbPorts } from '../../ledger-verb.ts';
import { type IdentitiesFacts, readIdentities } from '../identities-schema.ts';
import type { SpliceNode } from '../schema.ts';
import {
  blanksIn,
  type Compose,
  hasOption,
  hintIn,
  inFolder,
  isComplete,
  type Kubernetes,
  kubectl,
  SPLICE_FOLDER,
  type Step,
  startCommand,
  stepsText,
} from './deployment.ts';
import { IdentitiesUnusable, NameRefused, NoIdentities } from './errors.ts';
import { PUBLIC_KEY } from './options.ts';
import { PARTICIPANT_NAME, partsOf, type TakenId, takeId, takenIds } from './participant-ids.ts';
import { findParty, type Party } from './party-hint.ts';

/** Brings a validator back when no database can be restored: a new participant, with the keys of the old one. */
export const recover: LedgerVerb<SpliceNode, DumpVerbPorts> = {
  name: 'recover',
  summary: 'if no database can be restored: the steps to onboard the validator again from its identities',
  options: [
    { flags: '--identity <file>', about: 'age identity that opens the identities; `kms` for what AWS KMS encrypted' },
    { flags: '--set <set>', about: 'node/number, a number, or a slot; default: the newest good one with identities' },
    PUBLIC_KEY,
    { flags: '--to <file>', about: 'the new file for the unencrypted identities; default: identities-NAME.json' },
    { flags: '--from <file>', about: 'unencrypted identities from elsewhere, if no set has any' },
    { flags: '--new-id <name>', about: 'the new participant’s name; default: one that was never used' },
    {
      flags: '--party-hint <hint>',
      about: 'the validator’s party hint; default: read from the app’s database in the set',
    },
  ],
  run: async (node, ports) => {
    const [newId, hint] = [nameIn(ports, 'newId', '--new-id'), nameIn(ports, 'partyHint', '--party-hint')];
    const source = await sourceOf(node, ports);
    try {
      const { dump, set, from } = source;
      const facts = readIdentities(dump, sha256, (why) => {
        throw new IdentitiesUnusable(from, why);
      });
      const earlier = await takenIds(ports.records, partsOf(facts.id).namespace);
      const party = await findParty(node, { id: facts.id, given: hint, earlier }, ports);
      const taken = await takeId(ports.records, {
        name: newId,
        isKnown: namesIn(dump, facts.id),
        about: {
          ...{ node: node.name, from: facts.id, ...(set && { set: from }), partyHint: party.hint, by: ports.person },
          at: ports.now().toISOString() as Instant,
        },
      });
      const file = await source.place(partsOf(taken.id).name);
      const migrationId = set?.facts['identities.migrationId'];
      const backup = ports.formatCommand(`backup --node ${node.name} --reason config-change`);
      return resultOf(node, { taken, earlier, party, file, from, facts, migrationId, backup });
    } finally {
      source.dump.fill(0);
    }
  },
  checkRestore: async ({ facts }, records) => {
    // The participant's database has its id without the prefix.
    const ids = Object.entries(facts).flatMap(([name, id]) =>
      name.endsWith('.identity') ? [`PAR::${id.replace(/^PAR::/, '')}`] : [],
    );
    const old = ids.find((id) => partsOf(id).namespace !== '');
    const taken = old === undefined ? [] : await takenIds(records, partsOf(old).namespace);
    return taken
      .filter(({ from }) => from === old)
      .map(
        ({ id, from, at, by }) =>
          `it has the participant ${partsOf(from).name}, for which \`splice recover\` gave out ${partsOf(id).name} at ${at} to ${by}. If that one was ever started, it hosts the parties: do not restore this set`,
      );
  },
};

/** Unencrypted identities. */
interface Source {
  readonly dump: Buffer;
  /** For people. */
  readonly from: string;
  readonly set?: Manifest;
  /** Resolves to the file that the new participant gets. */
  place(newName: string): Promise<string>;
}

/** Rejects with `NoIdentities`, or if the file for them exists. */
async function sourceOf({ name }: SpliceNode, ports: VerbPorts): Promise<Source> {
  const [given, to] = [textIn(ports, 'from'), textIn(ports, 'to')];
  if (given !== undefined) {
    const { path, bytes } = await ports.givenFile(given, MAX_BYTES);
    refuseMarked(path, bytes);
    return { dump: bytes, from: path, place: async () => path };
  }
  // Refused before an id is taken.
  if (to !== undefined) await ports.newFile(to);
  const newest = await ports.newestSet();
  const absence = newest && absenceIn(newest);
  if (textIn(ports, 'set') === undefined) {
    if (newest === undefined) throw new NoIdentities(name, 'the vault has none that can be read');
    if (absence !== undefined && absence.lastIn === undefined) throw new NoIdentities(name, absenceText(absence));
  }
  const { set, bytes } = await ports.captured('identities');
  const dump = await whole(bytes);
  const place = async (newName: string): Promise<string> => {
    const file = await ports.newFile(to ?? `identities-${newName}.json`);
    await ports.writeSecret(file, once(dump));
    return file;
  };
  return { dump, from: setId(set.node, set.seq), set, place };
}

/** The new participant gets the file as it is, so that it must be plain UTF-8. */
function refuseMarked(path: string, bytes: Buffer): void {
  if (!/^(?:\xef\xbb\xbf|\xff\xfe|\xfe\xff)/.test(bytes.toString('latin1', 0, 3))) return;
  bytes.fill(0);
  const why = 'the file begins with a byte order mark, as PowerShell and some editors write it';
  throw new IdentitiesUnusable(path, why, `Convert it with \`dos2unix ${pathWord(path)}\`, and run this again.`);
}

/** As much as a capture accepts. */
const MAX_BYTES = 4 * 2 ** 20;

interface Recovery {
  readonly taken: TakenId;
  readonly earlier: readonly TakenId[];
  readonly party: Party;
  readonly file: string;
  /** The set or file that had the identities. */
  readonly from: string;
  readonly facts: IdentitiesFacts;
  readonly migrationId: string | undefined;
  /** The command that makes a set. */
  readonly backup: string;
}

function resultOf(node: SpliceNode, recovery: Recovery) {
  const { taken, earlier, party, file, from, facts } = recovery;
  const steps = stepsOf(node, recovery);
  const nouns = {
    ...{
      node: node.name,
      set: taken.set ?? null,
      from: taken.from,
      participant: taken.id,
      partyHint: party.hint,
      partyHintSource: party.source,
      file,
    },
    ...{ keys: facts.class, usedBefore: earlier.map(({ id }) => id), steps },
  };
  const text = [
    `${node.name} gets a new participant with the identities in ${from}.`,
    '',
    `  old participant  ${taken.from}`,
    `  new participant  ${taken.id}`,
    `  party hint       ${party.hint}, ${party.source}`,
    `  identities       ${file}`,
    ...(facts.class === 'kms'
      ? [`  keys             in KMS, which the new participant must use too: ${facts.kmsKeys.join(', ')}`]
      : ['                   They are not encrypted: whoever reads this file can act as the validator.']),
    ...earlier.map(({ id, at, by }) => `  used before      ${partsOf(id).name}, given out ${at} to ${by}`),
    ...(earlier.length === 0
      ? []
      : ['                   Is one of these recoveries under way? Then do not start another.']),
    '',
    'This brings back Canton Coin and names. It does not bring back data of other applications, external parties, and',
    'parties that other participants host too. If a set of databases is usable, restore that instead.',
    '',
    ...stepsText(steps),
  ];
  return { code: 'READY_TO_ONBOARD', nouns, text };
}

function stepsOf(node: SpliceNode, recovery: Recovery): Step[] {
  const { compose, kubernetes } = node.deployment ?? {};
  const name = partsOf(recovery.taken.id).name;
  const forgotten = `rm ${pathWord(recovery.file)}`;
  const own =
    kubernetes === undefined
      ? composeSteps(node, compose ?? SPLICE_FOLDER, recovery)
      : kubernetesSteps(kubernetes, recovery);
  const participant = node.participant === undefined ? '' : `, and participant: ${recovery.taken.id}`;
  return [
    ...own.before,
    { title: `Keep the new id at each later start: ${own.later}`, lines: [] },
    {
      title: `When the wallet shows the old balance, name the new databases in the config${participant}. Then make a set of ${name}:`,
      lines: [recovery.backup],
    },
    // Not before the set: the file may be the only copy.
    { title: `When that set is sealed, remove the unencrypted keys${own.first}:`, lines: [forgotten, ...own.forget] },
  ];
}

interface Steps {
  readonly before: readonly Step[];
  /** What must be done before `forget`, as the end of a sentence. */
  readonly first: string;
  readonly forget: readonly string[];
  readonly later: string;
}

const EMPTY_DATABASES =
  'Give the new participant and its app empty databases on a new server: Splice may refuse to create one beside the old one. Keep the old ones.';

function composeSteps(
  { identities }: SpliceNode,
  compose: Compose,
  { taken, party, file, migrationId = '' }: Recovery,
): Steps {
  const name = partsOf(taken.id).name;
  const isOpen = identities.auth !== undefined && 'unsafe' in identities.auth;
  const lacking = {
    ...(!isComplete(compose) && !isOpen && { '-a': null }),
    '-s': 'SPONSOR_SV_URL',
    '-p': party.hint,
    // Newer scripts need none, and name the database after it: a whole command stays as it is. Of a network that counts
    // serials, a set has no number here.
    ...(!isComplete(compose) && { '-m': /^\d+$/.test(migrationId) ? migrationId : 'MIGRATION_ID' }),
  };
  // The script takes the last -p. The config's may be another hint, or a variable that this shell lacks.
  const hasOtherHint = hasOption(compose.start, '-p') && hintIn(compose.start) !== party.hint;
  const hint = hasOtherHint ? ['-p', party.hint] : [];
  const start = startCommand(compose, lacking, [...hint, '-o', '', '-i', file, '-P', name, '-w']);
  return {
    before: [
      {
        title: 'Stop the old node. It must never run again, on any machine:',
        lines: [inFolder(compose, compose.stop)],
      },
      { title: EMPTY_DATABASES, lines: [] },
      { title: `Start the new one. It needs no new onboarding secret.${blanksIn(start)}`, lines: [start] },
    ],
    first: '',
    forget: [],
    later: `-P ${name}, ${hasOtherHint ? `-p ${party.hint}, ` : ''}and the same -m if there is one, but neither -i nor its file.`,
  };
}

const SECRET = 'participant-bootstrap-dump';

function kubernetesSteps(kubernetes: Kubernetes, { taken, party, file }: Recovery): Steps {
  const name = partsOf(taken.id).name;
  const control = kubectl(kubernetes);
  const all = kubernetes.deployments.map((each) => shellWord(`deployment/${each}`)).join(' ');
  return {
    before: [
      {
        title: 'Stop the old node. It must never run again, anywhere:',
        lines: [`${control} scale --replicas=0 ${all}`],
      },
      { title: EMPTY_DATABASES, lines: [] },
      {
        title: 'Give the identities to the cluster:',
        lines: [`${control} create secret generic ${SECRET} --from-file=content=${pathWord(file)}`],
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

/** Whether a name occurs in the old participant's topology: it was used, even if nobody has recorded it. */
function namesIn(dump: Buffer, id: string): (name: string) => boolean {
  const { authorizedStoreSnapshot = '' } = JSON.parse(dump.toString()) as { readonly authorizedStoreSnapshot?: string };
  const topology = Buffer.from(authorizedStoreSnapshot, 'base64');
  const { name: old, namespace } = partsOf(id);
  return (name) => name === old || topology.includes(`${name}::${namespace}`);
}

const textIn = ({ options }: VerbPorts, name: string): string | undefined =>
  typeof options[name] === 'string' ? options[name] : undefined;

function nameIn(ports: VerbPorts, option: string, flag: string): string | undefined {
  const name = textIn(ports, option);
  if (name !== undefined && !PARTICIPANT_NAME.test(name)) throw new NameRefused(flag, name);
  return name;
}

async function whole(bytes: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const pieces: Buffer[] = [];
  for await (const piece of bytes) pieces.push(Buffer.from(piece));
  const all = Buffer.concat(pieces);
  for (const piece of pieces) piece.fill(0);
  return all;
}

export async function* once(bytes: Uint8Array): AsyncGenerator<Uint8Array, void> {
  yield bytes;
}
