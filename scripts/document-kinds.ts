import { readFileSync, writeFileSync } from 'node:fs';
import type { BackupKind } from '#core/kinds/kind.ts';
import { BACKUP_KINDS } from '#core/kinds/kinds.ts';
import * as protocols from '#protocols/lists/protocols.ts';

export const KINDS_PAGE = new URL('../docs/kinds.md', import.meta.url);

const READ: Record<BackupKind['readBy'], string> = {
  vault: 'every byte, in both vaults',
  repository: 'by its own `verify`, with its log',
  nobody: 'no; it is only looked up',
};
const TEST: Record<BackupKind['test'], string> = {
  load: 'loaded into a server; on AWS with `aws.drills.fargate`',
  open: 'decrypted and parsed',
  recover: 'a server recovers from it',
  aws: 'restored on AWS, with `aws.drills`',
  none: 'no',
};
const COPY: Record<BackupKind['copy'], string> = {
  files: 'yes',
  aws: 'a copy of the snapshot, tested with `secondVault.drills`',
  none: 'only the reference',
};

const CHAIN = [
  '[Ethereum chain](protocols/ethereum.md)',
  'the vault',
  'all its earlier files',
  'no key',
  READ.vault,
  'imported into a client, given a genesis; on AWS with `aws.drills.fargate`',
  COPY.files,
];

/** For each part that a ledger declares as `outside`: where it is, what it builds on, its key, its read and its test. */
const OUTSIDE: Readonly<Record<string, readonly string[]>> = {
  'lightning channels': [
    'its replica',
    'a snapshot and every later write',
    'the node’s key for the replica',
    'by a rebuild',
    'by a rebuild',
  ],
  'multichain chain': ['its peers, or with `state` a plain file', 'nothing', 'no key', 'no; the peers are asked', 'no'],
  'multichain off-chain-items': [
    'peers that subscribe, or with `state` a plain file',
    'the chain',
    'no key',
    'no; each backup asks the peers',
    'no',
  ],
};

const listOutsideRows = (): string[][] =>
  Object.values(protocols).flatMap(({ name, outside = {} }) =>
    Object.keys(outside).map((part) => {
      const answers = OUTSIDE[`${name} ${part}`];
      if (answers === undefined) throw new Error(`describe ${name} ${part} in scripts/document-kinds.ts`);
      return [`\`${part}\` of a [${name}](protocols/${name}.md) node`, ...answers, 'no'];
    }),
  );

/** Replaces the page's first table. */
export function renderKindsPage(page: string): string {
  const head = ['Kind', 'Data is in', 'Builds on', 'Opened by', 'Read back', 'Restore test', 'In the second vault'];
  const rows = BACKUP_KINDS.toReversed().map((kind) => [
    kind.title,
    kind.place,
    kind.getBase === undefined ? 'nothing' : 'the backups since the last full one',
    kind.outside?.key ?? 'your key',
    READ[kind.readBy],
    TEST[kind.test],
    COPY[kind.copy],
  ]);
  const table = [head, head.map(() => '---'), ...rows, CHAIN, ...listOutsideRows()].map(
    (row) => `| ${row.join(' | ')} |\n`,
  );
  return page.replace(/(?:^\|.*\n)+/m, table.join(''));
}

if (import.meta.main) writeFileSync(KINDS_PAGE, renderKindsPage(readFileSync(KINDS_PAGE, 'utf8')));
