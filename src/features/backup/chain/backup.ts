import type { CliContext, CommandResult } from '../../../cli/command.ts';
import type { EthereumNode } from '../../../config/nodes.ts';
import { type BlockRange, type ChainManifest, type ChainRecord, FILES_PER_RUN } from '../../../core/chain/chain.ts';
import { getCanonicalRecords, type History, readHistory } from '../../../vault/chain/history.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import { formatBytes, formatTable } from '../../shared/format.ts';
import { listKeyWarnings } from '../../shared/signing-keys.ts';
import { startStoppedFirst } from '../halts.ts';
import type { BackupRequest } from '../run-backup.ts';
import type { ChainProgress } from '../runtime/chain.ts';
import { deploymentOf, runChainOnAws } from './on-aws.ts';
import { type ChainResult, type ChainWorld, runChain } from './run.ts';
import { readRunWarnings } from './run-warnings.ts';

/** Runs a chain's backup, on AWS if the chain is deployed there, and shows its progress. */
export async function chainBackup(
  shell: CliContext,
  loaded: LoadedConfig,
  node: EthereumNode,
  request: BackupRequest,
): Promise<CommandResult> {
  const deployment = deploymentOf(loaded.config, node);
  if (deployment !== undefined) {
    const { execution, ...result } = await runChainOnAws(shell, loaded, node, request, deployment);
    return outcomeOf(shell, node, result, { warnings: [], execution });
  }
  const { clock, signal, warn } = shell;
  await startStoppedFirst(loaded, clock, warn);
  const warnings = await listKeyWarnings(loaded);
  for (const warning of warnings) warn(warning);
  const result = await runChain(loaded, node, request, {
    clock,
    signal,
    warn,
    ...chainProgress(shell),
  });
  return outcomeOf(shell, node, result, { warnings });
}

async function outcomeOf(
  { warn }: CliContext,
  node: EthereumNode,
  result: ChainResult,
  nouns: { readonly warnings: readonly string[]; readonly execution?: string },
): Promise<CommandResult> {
  const history = await readHistory(result.vault, node.name);
  const { warnings, backlog, replaced } = await readRunWarnings(result.vault, result.manifest.value);
  for (const warning of warnings) warn(warning);
  const code = result.outcome === 'already-sealed' ? 'ALREADY_SEALED' : 'SEALED';
  return {
    exit: 0,
    code,
    data: {
      ...nounsOf(result, history),
      left: result.left ?? null,
      ...nouns,
      warnings: [...nouns.warnings, ...warnings],
      backlog: backlog ?? null,
      replaced: replaced ?? null,
    },
    text: textOf(result, history, backlog !== undefined),
  };
}

/** The progress of a run. */
export const chainProgress = (to: Pick<CliContext, 'note'>): Pick<ChainWorld, 'onNews' | 'onBlocks'> => ({
  onNews: teller(to),
  onBlocks: counter(to),
});

/** Prints a line for each step of the run. */
const teller =
  ({ note }: Pick<CliContext, 'note'>) =>
  (news: ChainProgress): void => {
    if (news.kind === 'agreed') {
      const left = news.orphaned === 0 ? '' : `; ${news.orphaned} files of the history are no longer part of the chain`;
      return note(`agreed on block ${news.end}; the first to export is ${news.start}${left}`);
    }
    const how = news.adopted ? 'verified again and taken over' : 'verified and stored';
    note(`${news.file}: ${news.blocks} blocks ${how}, ${formatBytes(news.size)}`);
  };

/** Milliseconds between two lines of progress. */
const TELL_EVERY_MS = 5_000;

function counter({ note }: Pick<CliContext, 'note'>): (range: BlockRange, count: number) => void {
  let told = performance.now();
  return ({ start, end }, count) => {
    if (performance.now() - told < TELL_EVERY_MS) return;
    told = performance.now();
    note(`blocks ${start} to ${end}: ${count} of ${end - start + 1} read`);
  };
}

function recordsOf({ records }: ChainManifest, { entries }: History): ChainRecord[] {
  const digests = new Set<string>(records.map(({ sha256 }) => sha256));
  return entries.flatMap(({ record }) => (digests.has(record.sha256) ? [record.value] : []));
}

export const fileNouns = ({ file, start, end, transactions }: ChainRecord): object => ({
  ...file,
  start,
  end,
  blocks: end.number - start.number + 1,
  transactions,
});

function nounsOf(
  { outcome, manifest: { value, sha256 }, vault }: ChainResult,
  history: History,
): Record<string, unknown> {
  const { node, seq, slot, fence, reason, sealedAt, head, orphaned } = value;
  return {
    outcome,
    node,
    seq,
    slot,
    fence,
    reason,
    sealedAt,
    manifest: sha256,
    vault: vault.url,
    head,
    files: recordsOf(value, history).map(fileNouns),
    orphaned: orphaned.map(({ key }) => key),
    historyFiles: getCanonicalRecords(history).length,
  };
}

function textOf(
  { outcome, manifest: { value, sha256 }, vault, left }: ChainResult,
  history: History,
  hasBacklog: boolean,
): string[] {
  const { node, seq, slot, head, orphaned } = value;
  const done = outcome === 'sealed' ? 'Sealed' : 'Nothing to do: this slot is sealed as';
  const files = recordsOf(value, history);
  const bytes = files.reduce((sum, { file }) => sum + file.size, 0);
  const nothing = hasBacklog ? 'nothing: no new block is final' : 'nothing: the chain has not grown';
  const [agreed] = files.flatMap(({ evidence }) => [evidence]);
  return [
    `${done} ${node}/${seq}, slot ${slot}, in ${vault.url}`,
    ...formatTable([
      ['  exported', files.length === 0 ? nothing : `${files.length} files, ${formatBytes(bytes)}`],
      ...(agreed === undefined
        ? []
        : [
            [
              '  agreed by',
              agreed.answers
                .filter(({ outcome: said }) => said === 'agrees')
                .map(({ validator }) => validator)
                .join(', '),
            ],
          ]),
      ...(orphaned.length === 0 ? [] : [['  left', `${orphaned.length} files left the chain; they are kept`]]),
      ['  history', `${getCanonicalRecords(history).length} files, blocks 0 to ${head?.number ?? 'none'}`],
      ...(head === null ? [] : [['  head', head.hash]]),
      ['  manifest', sha256],
    ]),
    ...(left === 0 ? [] : [moreToCome(left, head?.number ?? 0)]),
  ];
}

/** Says that the run has reached its limit of files, and the chain has more blocks. */
const moreToCome = (left: number | undefined, head: number): string => {
  const blocks = left === undefined ? 'perhaps' : `${left} blocks, up to ${head + left}`;
  return `More to come: ${blocks}. A run takes ${FILES_PER_RUN} files. Run it again, or let \`serve\` continue.`;
};
