import { setId } from '../../../core/names.ts';
import { pathWord } from '../../../core/shell-word.ts';
import { sha256 } from '../../../io/digest.ts';
import type { DumpedRow } from '../../../io/postgres/dumped-rows.ts';
import { NotADump } from '../../../io/postgres/errors.ts';
import type { DumpVerbPorts, LedgerVerb } from '../../ledger-verb.ts';
import { type IdentitiesFacts, readIdentities } from '../identities-schema.ts';
import type { SpliceNode } from '../schema.ts';
import { NoIdentitiesInDump } from './errors.ts';
import { PUBLIC_KEY } from './options.ts';
import { partsOf } from './participant-ids.ts';
import { once } from './recover.ts';
import { IDENTITY_TABLES, type Refuse, storedIdentities } from './stored-identities.ts';

/** For a node whose validator app never gave out its identities: the participant's database has them too. */
export const deriveIdentities: LedgerVerb<SpliceNode, DumpVerbPorts> = {
  name: 'derive-identities',
  summary: 'if no set has the identities: read them out of a dump of the participant’s database, for `splice recover`',
  options: [
    {
      flags: '--from <dump>',
      about:
        'a dump by pg_dump or pg_dumpall; `database` for the participant’s own, running or restored, as the config names it; default: the newest good set',
    },
    { flags: '--set <set>', about: 'node/number, a number, or a slot, for an earlier set' },
    { flags: '--identity <file>', about: 'age identity that opens the set; `kms` for what AWS KMS encrypted' },
    PUBLIC_KEY,
    { flags: '--to <file>', about: 'the new file for the unencrypted identities; default: identities-NAME.json' },
  ],
  run: async (node, ports) => {
    const { from, to } = ports.options;
    // Refused before a large dump is read.
    if (typeof to === 'string') await ports.newFile(to);
    const { rows, title } = await sourceOf(node, ports);
    const refuse: Refuse = (why, remedy) => {
      throw new NoIdentitiesInDump(`${title}: ${why}`, remedy);
    };
    const identities = await storedIdentities(rows, refuse).catch((error: unknown) => {
      if (typeof from === 'string' || !(error instanceof NotADump)) throw error;
      return refuse('it has a snapshot of RDS instead', FROM_SNAPSHOT);
    });
    const body = Buffer.from(`${JSON.stringify(identities, undefined, 2)}\n`);
    try {
      const facts = readIdentities(body, sha256, refuse);
      if (node.participant !== undefined && facts.id !== node.participant) {
        refuse(`it belongs to ${facts.id}, and the config names ${node.participant}`);
      }
      const file = await ports.newFile(typeof to === 'string' ? to : `identities-${partsOf(facts.id).name}.json`);
      await ports.writeSecret(file, once(body));
      const nouns = {
        node: node.name,
        from: title,
        participant: facts.id,
        keys: facts.class,
        kmsKeys: facts.kmsKeys,
        file,
      };
      return { code: 'IDENTITIES_WRITTEN', nouns, text: textOf(title, file, facts, formatRecover(node, file, ports)) };
    } finally {
      body.fill(0);
    }
  },
};

const FROM_SNAPSHOT =
  'Restore the snapshot to a new instance, dump the participant’s database there with `pg_dump -Fc`, and give that file: --from FILE.';

interface Source {
  readonly rows: AsyncIterable<DumpedRow>;
  /** For people. */
  readonly title: string;
}

async function sourceOf({ components }: SpliceNode, ports: DumpVerbPorts): Promise<Source> {
  const { from } = ports.options;
  if (from === 'database') {
    return { rows: ports.stored(PARTICIPANT, IDENTITY_TABLES), title: 'the participant’s database' };
  }
  if (typeof from === 'string') return { rows: ports.dumped(from, IDENTITY_TABLES), title: from };
  const [component = PARTICIPANT] =
    Object.entries(components).find(([name, { role = name }]) => role === PARTICIPANT) ?? [];
  const { set, bytes } = await ports.captured(component);
  ports.note(`reading ${component} of ${setId(set.node, set.seq)}`);
  return { rows: ports.dumped(bytes, IDENTITY_TABLES), title: `${component} of ${setId(set.node, set.seq)}` };
}

const PARTICIPANT = 'participant';

/** With the keys that open the set: the party hint is read from it. */
function formatRecover({ name }: SpliceNode, file: string, { options, formatCommand }: DumpVerbPorts): string {
  const formatOption = (flag: string, value: DumpVerbPorts['options'][string]): string =>
    value === undefined ? '' : ` ${flag} ${[value].flat().map(String).map(pathWord).join(' ')}`;
  const keys = formatOption('--identity', options['identity']) + formatOption('--public-key', options['publicKey']);
  return formatCommand(`splice recover --node ${name} --from ${pathWord(file)}${keys}`);
}

function textOf(title: string, file: string, { id, kmsKeys }: IdentitiesFacts, recover: string): string[] {
  return [
    `Wrote the identities of ${id}, from ${title}:`,
    '',
    `  ${file}`,
    kmsKeys.length === 0
      ? '  They are not encrypted: whoever reads this file can act as the validator.'
      : `  The keys are in KMS, and only their ids are in the file: ${kmsKeys.join(', ')}`,
    '',
    'If no database can be restored, onboard the validator again with them:',
    `     ${recover}`,
    'Else keep them where you keep secrets, and remove the file:',
    `     rm ${pathWord(file)}`,
  ];
}
