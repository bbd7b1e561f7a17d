import { runsOnAws } from '#config/from-aws.ts';
import { isChainNode } from '#config/order.ts';
import { getRestoreAgeLimit } from '#config/restore/restore-policy.ts';
import { defineError } from '#core/errors.ts';
import { classifySetAge, getAgeWarning } from '#core/restore/set-age.ts';
import type { Counter, Reading } from '#core/sets/positions.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import { isInFuture } from '#core/time/future.ts';
import { toSlot } from '#core/time/schedule.ts';
import { readDocument } from '#vault/logs/documents.ts';
import { requireNamedOrOnlyNode } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { openWritableVault } from '../../shared/vaults.ts';
import { readNodeBackupStatus } from '../node-status.ts';
import { backUpSetNodeLocally, type CaptureOptions, type SetBackup } from '../sets/backup.ts';
import { storeConfigOrWarn } from '../store-config.ts';
import { createWarningReporter } from '../warn.ts';
import {
  createImportDumper,
  createNoDatabaseError,
  type DatedDump,
  type DumpFile,
  loadDumpFiles,
} from './dump-files.ts';

export interface ImportDumpsRequest extends Pick<CaptureOptions, 'observeCaptures'> {
  /** May be omitted if the config has only one node. */
  readonly node?: string | undefined;
  /** One for each database of the node. */
  readonly files: readonly DumpFile[];
  /** The time of dumps that do not record one. Without an offset, it is in the config's time zone. */
  readonly dumpedAt?: string | undefined;
}

/** The dumps are older than a set in the vault. As the newest set, they would make a restore lose later changes. */
export const NewerSetThere = defineError('NewerSetThere', 'refused', (node: string, dumped: string, taken: string) => [
  `the vault has a backup of ${node} from ${taken}, and a dump was made before it, ${dumped}`,
  'Import only newer dumps. Keep the older ones as they are: `ledgerhold verify --dumps` checks their order.',
]);

/** Makes a set from existing `pg_dump` files. Rejects with `UsageError`, `OrderViolated` or `NewerSetThere`. */
export async function importDumps(ctx: Context, request: ImportDumpsRequest): Promise<SetBackup> {
  const node = requireNamedOrOnlyNode(ctx.config, request.node);
  if (runsOnAws(ctx.config, node)) {
    throw new UsageError(
      `${node.name} is backed up on AWS, but dumps can only be imported for self-hosted backups`,
      'Name another node.',
    );
  }
  if (isChainNode(node)) throw createNoDatabaseError(node.name);
  const dumps = await loadDumpFiles(ctx, node, request.files, request.dumpedAt);
  const oldestAt = [...dumps.values()].map(({ at }) => at).toSorted()[0] ?? '';
  await assertNoNewerSet(ctx, node.name, dumps, oldestAt);
  const warn = createWarningReporter(ctx);
  for (const { file, at } of [...dumps.values()].filter(({ isFileTime }) => isFileTime)) {
    warn(
      `${file} does not say when it was made: its modification time, ${at}, is used. For a copied file, give --dumped-at`,
    );
  }
  const ageWarning = getAgeWarning(classifySetAge(oldestAt, ctx.clock.now(), getRestoreAgeLimit(node)));
  if (ageWarning !== undefined) warn(ageWarning);
  const run = { slot: toSlot(ctx.clock.now()), reason: 'manual' } as const;
  const backup = await backUpSetNodeLocally(ctx, node, run, { ...request, dumper: createImportDumper(dumps) });
  if (ctx.config.aws === undefined) await storeConfigOrWarn(ctx);
  return backup;
}

/** Rejects dumps older than the vault's newest set. Ignores identities: an import fetches them, so they are newer. */
async function assertNoNewerSet(
  ctx: Context,
  node: string,
  dumps: ReadonlyMap<string, DatedDump>,
  oldestAt: string,
): Promise<void> {
  const { config, clock } = ctx;
  const vault = await openWritableVault(config.vault, ctx);
  const { capturedAt, last } = await readNodeBackupStatus(vault, node, clock.now());
  const newestAt = [...dumps.keys()]
    .flatMap((component) => capturedAt[component] ?? [])
    .filter((at) => !isInFuture(new Date(at), clock.now()))
    .toSorted()
    .at(-1);
  if (newestAt === undefined) return;
  if (newestAt > oldestAt) throw new NewerSetThere(node, `at ${oldestAt}`, newestAt);
  // A copied file has a later modification time than its dump, so its positions must show that it is not older.
  for (const { component, end } of last?.value.components ?? []) {
    const dump = dumps.get(component);
    if (dump?.isFileTime !== true || capturedAt[component] === undefined) continue;
    const stored = (await readDocument(vault, end.key, EndReceipt))?.value.reading;
    const counter = findCounterLowerInDump(dump.position, stored);
    if (counter !== undefined) throw new NewerSetThere(node, `as the ${counter.name} of ${component} shows`, newestAt);
  }
}

/** Finds a counter that is lower in the dump than in the stored set. */
function findCounterLowerInDump(dumped: Reading, stored: Reading | undefined): Counter | undefined {
  if (dumped.status !== 'known' || stored?.status !== 'known') return undefined;
  return stored.counters.find(({ name, scope, value }) =>
    dumped.counters.some((each) => each.name === name && each.scope === scope && BigInt(each.value) < BigInt(value)),
  );
}
