import type { Command } from 'commander';
import { runsOnAws } from '../../../config/from-aws.ts';
import { isSetNode } from '../../../config/order.ts';
import { getRestorePolicy } from '../../../config/restore-policy.ts';
import { defineError } from '../../../core/errors.ts';
import type { Clock } from '../../../core/ports.ts';
import { classifySetAge, getAgeWarning } from '../../../core/restore/set-age.ts';
import type { Counter, Reading } from '../../../core/sets/positions.ts';
import { EndReceipt } from '../../../core/sets/receipts.ts';
import { type DatedDump, importing, readGivenDumps } from '../../../features/backup/given-dumps.ts';
import { standingOf } from '../../../features/backup/standing.ts';
import { getNode, type LoadedConfig, loadConfig } from '../../../features/shared/config.ts';
import { UsageError } from '../../../features/shared/usage-error.ts';
import { openWritableVault } from '../../../features/shared/vaults.ts';
import { readDocument } from '../../../vault/documents.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { backup } from './backup.ts';

interface Options {
  readonly node?: string;
  readonly dumpedAt?: string;
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .argument('<component=file...>', 'for each database of the node what `pg_dump` has written, in any format')
    .option('--node <name>', 'where the config has several')
    .option('--dumped-at <time>', 'when plain dumps were made; default: the time in the file’s name, or of the file')
    .action(act<Options>(importDumps));
}

/** A restore would take the newest set, and lose what came after these dumps. */
export const NewerSetThere = defineError('NewerSetThere', 'refused', (node: string, dumped: string, taken: string) => [
  `the vault has a set of ${node} from ${taken}, and a dump was made before it, ${dumped}`,
  'Import only newer dumps. Keep the older ones as they are: `ledgerhold verify --dumps` says whether they fit together.',
]);

async function importDumps(shell: CliContext, options: Options, words: readonly string[]): Promise<CommandResult> {
  const loaded = await loadConfig(shell);
  const node = getNode(loaded.config, options.node);
  if (runsOnAws(loaded.config, node)) {
    throw new UsageError(
      `${node.name} is backed up on AWS, and dumps are imported on one machine`,
      'Name another node.',
    );
  }
  const dumps = await readGivenDumps(shell, loaded, node, words, options.dumpedAt);
  const first = [...dumps.values()].map(({ at }) => at).toSorted()[0] ?? '';
  await refuseOlder(loaded, node.name, dumps, first, shell.clock);
  for (const { file, at } of [...dumps.values()].filter(({ isFileTime }) => isFileTime)) {
    shell.warn(
      `${file} does not say when it was made: it counts as of ${at}, the file’s time. A copy needs --dumped-at`,
    );
  }
  const old = isSetNode(node)
    ? getAgeWarning(classifySetAge(first, shell.clock.now(), getRestorePolicy(node)))
    : undefined;
  if (old !== undefined) shell.warn(old);
  return backup(shell, { node: node.name, reason: 'manual' }, { dumper: importing(dumps) });
}

/** Only databases count: identities are taken during an import, and so are younger than the dumps. */
async function refuseOlder(
  { config, path }: LoadedConfig,
  node: string,
  dumps: ReadonlyMap<string, DatedDump>,
  first: string,
  clock: Clock,
): Promise<void> {
  const vault = await openWritableVault(config.vault, path);
  const { capturedAt, last } = await standingOf(vault, node, clock.now());
  const taken = [...dumps.keys()]
    .flatMap((each) => capturedAt[each] ?? [])
    .toSorted()
    .at(-1);
  if (taken === undefined) return;
  if (taken > first) throw new NewerSetThere(node, `at ${first}`, taken);
  // The time of a copied file is too late, so its positions must show that it is no older.
  for (const { component, end } of last?.value.components ?? []) {
    const dump = dumps.get(component);
    if (dump?.isFileTime !== true || capturedAt[component] === undefined) continue;
    const stored = (await readDocument(vault, end.key, EndReceipt))?.value.reading;
    const behind = findCounterBehind(dump.position, stored);
    if (behind === undefined) continue;
    throw new NewerSetThere(node, `as the ${behind.name} of ${component} shows`, taken);
  }
}

function findCounterBehind(dumped: Reading, stored: Reading | undefined): Counter | undefined {
  if (dumped.status !== 'known' || stored?.status !== 'known') return undefined;
  return stored.counters.find(({ name, scope, value }) =>
    dumped.counters.some((each) => each.name === name && each.scope === scope && BigInt(each.value) < BigInt(value)),
  );
}
