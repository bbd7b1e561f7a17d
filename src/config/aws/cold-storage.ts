import { CLASS_PRICES } from '#core/cost/class-prices.ts';
import { getMonthlyRetrievalPrice, type Transition } from '#core/cost/cold-storage-cost.ts';
import { listKeptAgesAfterDays } from '#core/retention/retention-estimate.ts';
import { isS3ArchiveClass } from '#core/storage/storage-classes.ts';
import { DAY_SECONDS } from '#core/time/schedule.ts';
import type { AnyNode } from '../nodes.ts';
import { isChainNode } from '../order.ts';
import type { Config } from '../schema.ts';
import { getIntervalSeconds } from '../sets/every.ts';

/** How the second vault's stack moves a node's files. Nothing that the newest backup needs is archived. */
export function findTransition({ aws, secondVault }: Config, node: AnyNode): Transition | undefined {
  const isBucketImported = aws?.retained?.second !== undefined;
  if (secondVault?.coldStorage === undefined || isBucketImported) return undefined;

  const { after, storageClass } = secondVault.coldStorage;
  // Every restore of a chain needs its oldest files.
  if (isChainNode(node)) return isS3ArchiveClass(storageClass) ? undefined : { storageClass, afterDays: after };

  // A node without databases has only keys, and chunks that its newest backup shares.
  if (Object.keys(node.components).length === 0) return undefined;

  const twoIntervals = Math.ceil((2 * getIntervalSeconds(node)) / DAY_SECONDS);
  return { storageClass, afterDays: Math.max(after, twoIntervals) };
}

interface Warning {
  readonly message: string;
  readonly remedy: string;
}

const hasLargeFiles = (node: AnyNode): boolean =>
  isChainNode(node) || Object.values(node.components).some(({ postgres }) => postgres !== undefined);

/** Whether a backup is kept long enough to move. The second vault also keeps the files that the first still has. */
function reachesTransition(config: Config, node: AnyNode): boolean {
  const transition = findTransition(config, node);
  if (transition === undefined || !hasLargeFiles(node)) return false;
  if (isChainNode(node)) return true;

  const { afterDays } = transition;
  return [config.secondVault?.retention, node.retention ?? config.retention].some((keep) => {
    if (keep === undefined || keep.history !== undefined) return true;

    const ages = listKeptAgesAfterDays(afterDays + 366, { keep, everySeconds: getIntervalSeconds(node) });
    return ages.some((seconds) => seconds > afterDays * DAY_SECONDS);
  });
}

/** Why `secondVault.coldStorage` will not save what it seems to. */
export function findColdStorageWarning(config: Config): Warning | undefined {
  const { coldStorage, retention } = config.secondVault ?? {};
  if (coldStorage === undefined) return undefined;

  if (config.aws?.retained?.second !== undefined)
    return {
      message: '`secondVault.coldStorage` changes nothing, because a retained bucket keeps its own lifecycle rules',
      remedy: 'Remove the setting, and change the bucket’s rules as in docs/cold-storage.md.',
    };

  if (!config.nodes.some((node) => hasLargeFiles(node) && findTransition(config, node) !== undefined))
    return {
      message:
        '`secondVault.coldStorage` moves nothing: no node has dumps, and snapshots and chains are never archived',
      remedy: 'Remove the setting, or give the nodes in RDS an `archive`.',
    };

  const { storageClass } = coldStorage;
  if (isS3ArchiveClass(storageClass) && retention?.history !== undefined)
    return {
      message: `with \`history\`, the second vault may keep more backups than \`plan\` estimates: none expires while one that replaces it is in ${storageClass}`,
      remedy: 'Check that `coldStorage.after` is a pruning window longer than the daily and weekly backups are kept.',
    };

  if (!config.nodes.some((node) => reachesTransition(config, node)))
    return {
      message: `\`secondVault.coldStorage\` saves nothing, because backups expire before they are ${coldStorage.after} days old`,
      remedy: 'Remove the setting, or keep `monthly` or `yearly` backups in `secondVault.retention`.',
    };

  const { standard, storage } = CLASS_PRICES[storageClass];
  const fees = config.readBack?.perDay === 0 ? 0 : getMonthlyRetrievalPrice(storageClass);
  if (fees <= standard - storage) return undefined;

  const formatPerTerabyte = (dollars: number): string => `$${(1000 * dollars).toFixed(2)}`;
  return {
    message: `each TB in ${storageClass} costs ${formatPerTerabyte(fees)} a month in the read-back’s retrieval fees, and saves only ${formatPerTerabyte(standard - storage)} in storage`,
    remedy: 'Set `secondVault.coldStorage.storageClass` to GLACIER, which is not read back, or remove the setting.',
  };
}
