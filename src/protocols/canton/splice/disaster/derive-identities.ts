import { formatSetId } from '#core/names.ts';
import { quoteShellPath } from '#core/text/shell-quote.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { NotADump } from '#io/postgres/errors.ts';
import { toByteStream } from '#io/streams/chunks.ts';
import type { DumpCommandPorts, LedgerCommand } from '#protocols/contracts/ledger-command.ts';
import { type IdentitiesFacts, parseIdentitiesFacts } from '../identities-schema.ts';
import type { SpliceNode } from '../schema.ts';
import type { RowSource } from './app-records.ts';
import { NoIdentitiesInDump } from './errors.ts';
import { DeriveIdentitiesJson } from './json.ts';
import { PUBLIC_KEY } from './options.ts';
import { parseParticipantId } from './participant-ids.ts';
import { type Fail, IDENTITY_TABLES, readStoredIdentities } from './stored-identities.ts';

/** Rebuilds the identities from the participant's database, for a node whose validator app never exported them. */
export const deriveIdentities: LedgerCommand<SpliceNode, DumpCommandPorts> = {
  name: 'derive-identities',
  schema: DeriveIdentitiesJson,
  summary:
    'extract the identities for `splice recover` from a dump of the participant’s database, if no backup has them',
  options: [
    {
      flags: '--from <dump>',
      about:
        'a file from pg_dump or pg_dumpall, or `database` to read the participant’s database in the config; default: the newest good backup',
    },
    { flags: '--set <set>', about: 'node/number, a number, or a scheduled time, for an earlier backup' },
    { flags: '--identity <file>', about: 'age identity file to decrypt with, or `kms` for data encrypted by AWS KMS' },
    PUBLIC_KEY,
    { flags: '--to <file>', about: 'the new file for the unencrypted identities; default: identities-NAME.json' },
  ],
  run: async (node, ports) => {
    const { from, to } = ports.options;
    // Fail early if the file exists, before a large dump is read.
    if (typeof to === 'string') await ports.resolveNewFilePath(to);
    const { rows, where: title } = await openIdentityRows(node, typeof from === 'string' ? from : undefined, ports);
    const throwNoIdentitiesInDump: Fail = (why, remedy) => {
      throw new NoIdentitiesInDump(`${title}: ${why}`, remedy);
    };
    const stored = await readStoredIdentities(rows, throwNoIdentitiesInDump).catch((error: unknown) => {
      if (typeof from === 'string' || !(error instanceof NotADump)) throw error;
      return throwNoIdentitiesInDump('it is an RDS snapshot, not a dump', FROM_SNAPSHOT);
    });
    const identities = { id: stored.id, keys: stored.extractKeys(), authorizedStoreSnapshot: stored.snapshot };
    const body = Buffer.from(`${JSON.stringify(identities, undefined, 2)}\n`);
    try {
      const facts = parseIdentitiesFacts(body, sha256, throwNoIdentitiesInDump);
      if (node.participant !== undefined && facts.id !== node.participant) {
        throwNoIdentitiesInDump(`it belongs to ${facts.id}, and the config names ${node.participant}`);
      }
      const file = await ports.resolveNewFilePath(
        typeof to === 'string' ? to : `identities-${parseParticipantId(facts.id).name}.json`,
      );
      await ports.writeSecret(file, toByteStream(body));
      if (stored.problem !== undefined)
        ports.warn(
          `${title}: ${stored.problem}, so these identities may name revoked keys. Use a later dump if you have one`,
        );
      const data = {
        node: node.name,
        from: title,
        participant: facts.id,
        keys: facts.class,
        kmsKeys: facts.kmsKeys,
        file,
        mayNameRevokedKeys: stored.problem !== undefined,
      };
      return {
        code: 'IDENTITIES_WRITTEN',
        data: data,
        text: formatIdentitiesWrittenMessage(
          title,
          file,
          facts,
          formatRecoverCommand(node, file, stored.problem !== undefined, ports),
        ),
      };
    } finally {
      body.fill(0);
    }
  },
};

const FROM_SNAPSHOT =
  'Restore the snapshot to a new instance, dump the participant’s database there with `pg_dump -Fc`, and give that file: --from FILE.';

/** `from`: as the option, and by default the backup. */
export async function openIdentityRows(
  { components }: SpliceNode,
  from: string | undefined,
  ports: DumpCommandPorts,
): Promise<RowSource> {
  if (from === 'database') {
    return { rows: ports.readDatabaseRows(PARTICIPANT, IDENTITY_TABLES), where: 'the participant’s database' };
  }
  if (from !== undefined) return { rows: ports.readDumpRows(from, IDENTITY_TABLES), where: from };
  const [component = PARTICIPANT] =
    Object.entries(components).find(([name, { role = name }]) => role === PARTICIPANT) ?? [];
  const { set, bytes } = await ports.openComponent(component);
  const where = `${component} of ${formatSetId(set.node, set.seq)}`;
  ports.note(`reading ${where}`);
  return { rows: ports.readDumpRows(bytes, IDENTITY_TABLES), where };
}

const PARTICIPANT = 'participant';

/** Repeats the key options, because `splice recover` must open the set to read the party hint. */
function formatRecoverCommand(
  { name }: SpliceNode,
  file: string,
  mayNameRevokedKeys: boolean,
  { options, formatCommand }: DumpCommandPorts,
): string {
  const formatOption = (flag: string, value: DumpCommandPorts['options'][string]): string =>
    value === undefined ? '' : ` ${flag} ${[value].flat().map(String).map(quoteShellPath).join(' ')}`;
  const keys = formatOption('--identity', options['identity']) + formatOption('--public-key', options['publicKey']);
  const accept = mayNameRevokedKeys ? ' --accept-revoked-keys' : '';
  return formatCommand(`splice recover --node ${name} --from ${quoteShellPath(file)}${keys}${accept}`);
}

function formatIdentitiesWrittenMessage(
  sourceDescription: string,
  file: string,
  { id, kmsKeys }: IdentitiesFacts,
  recoverCommand: string,
): string[] {
  return [
    `Wrote the identities of ${id}, from ${sourceDescription}:`,
    '',
    `  ${file}`,
    kmsKeys.length === 0
      ? '  They are not encrypted: whoever reads this file can act as the validator.'
      : `  The keys are in KMS, and only their ids are in the file: ${kmsKeys.join(', ')}`,
    '',
    'If no database can be restored, onboard the validator again with them:',
    `     ${recoverCommand}`,
    'Otherwise store them with your other secrets, and remove the file:',
    `     rm ${quoteShellPath(file)}`,
  ];
}
