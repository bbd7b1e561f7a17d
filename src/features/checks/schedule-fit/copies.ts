import { isSecondVaultCopiedOnAws } from '#config/from-aws.ts';
import type { AnyNode } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import { getIntervalSeconds } from '#config/sets/every.ts';
import { advise, DEPLOY, setting } from '#core/checks/remedy.ts';
import { type CheckFinding, toOkFinding, toWarnFinding } from '#core/checks/results.ts';
import { FILE_COPY_LAG_SECONDS, MAX_COPY_LAG_SECONDS } from '#core/copies/copies.ts';
import { dropFailure } from '#core/errors.ts';
import { listSnapshotReferences } from '#core/kinds/rds.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { mayExceed, suggestInterval } from '#core/time/schedule-fit.ts';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readLastCopyProgress } from '#vault/copies/seen-progress.ts';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import { findHeadSeq, getManifestLog } from '#vault/logs/manifest-log.ts';
import { readManifestsNewestFirst } from '#vault/sets/newest.ts';
import type { CheckContext } from '../check.ts';
import { getNodeSetting } from './settings.ts';

/** Several, so that one outage does not look like a schedule that is too tight. */
const MEASURED_COPIES = 3;

/** On AWS, a copy first waits for the hourly workflow. */
const WORKFLOW_WAIT_SECONDS = 3600;

/** Compares the time from a node's backup to its copy with the alarm's limit, and with the node's interval. */
export async function checkCopyTime(
  { config, vault }: CheckContext,
  second: Vault,
  node: AnyNode,
): Promise<CheckFinding[]> {
  const isOnAws = isSecondVaultCopiedOnAws(config);
  const ofSnapshots = isOnAws ? await measureSnapshotCopies(vault, node.name) : undefined;
  // The vault of another account is closed to this one on purpose. The check `second-vault` reports any other cause.
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the finding says "not measured"
  const seconds = ofSnapshots ?? (await measureFileCopies(vault, second, node).catch(dropFailure(VaultUnavailable)));
  if (seconds === undefined)
    return [
      toOkFinding(`${node.name}: the time of a copy is not measured, because no recent copy can be read from here`),
    ];

  const findings: CheckFinding[] = [];
  const text = `${node.name}: the copy to the second vault ends ${formatSeconds(seconds)} after the backup`;

  const alarmSeconds = ofSnapshots === undefined ? FILE_COPY_LAG_SECONDS : MAX_COPY_LAG_SECONDS;
  if (mayExceed(seconds, alarmSeconds)) {
    const stagger =
      config.nodes.length > 1
        ? advise` If copies wait for each other, give each node its own ${getNodeSetting(node, 'at')}.`
        : '';
    const remedy = advise`Move ${setting('secondVault')} to a faster or nearer place, or make the backups smaller.${stagger}${DEPLOY}`;
    findings.push(
      toWarnFinding(
        'COPY_OUTLASTS_LIMIT',
        `${text}, and SECOND_VAULT_BEHIND is raised after ${formatSeconds(alarmSeconds)}`,
        remedy,
      ),
    );
  }

  // A chain's backups have only the new blocks, so a longer interval saves nothing.
  const workSeconds = isOnAws ? seconds - WORKFLOW_WAIT_SECONDS : seconds;
  const everySeconds = getIntervalSeconds(node);
  if (!isChainNode(node) && workSeconds > everySeconds) {
    const interval = suggestInterval((each) => !mayExceed(workSeconds, each));
    const remedy = advise`Raise ${getNodeSetting(node, 'every')} to ${interval}.${DEPLOY}`;
    findings.push(
      toWarnFinding(
        'COPY_OUTLASTS_INTERVAL',
        `${text}, but a backup is due every ${formatSeconds(everySeconds)}`,
        remedy,
      ),
    );
  }

  return findings.length > 0 ? findings : [toOkFinding(`${text}, which fits the schedule`)];
}

/** The seconds that the fastest of the newest copies took. A manifest is written last in both vaults. */
async function measureFileCopies(vault: Vault, second: Vault, node: AnyNode): Promise<number | undefined> {
  const log = getManifestLog({ kind: isChainNode(node) ? 'chain' : 'sets' });
  const [format, head] = await Promise.all([second.stat(FORMAT_KEY), findHeadSeq(second, log, node.name)]);
  if (format === undefined) return undefined;

  const seqs = Array.from({ length: Math.min(head, MEASURED_COPIES) }, (_, back) => head - back);
  const lags = await mapConcurrent(seqs, async (seq) => {
    const key = log.getKey(node.name, seq);
    const [original, copy] = await Promise.all([vault.stat(key), second.stat(key)]);
    if (original === undefined || copy === undefined) return [];

    // The fill of a new second vault copies many backups, and says nothing about one.
    const isOfFill = head > 1 && original.modifiedAt < format.modifiedAt;
    const startedAt = Math.max(original.modifiedAt.getTime(), format.modifiedAt.getTime());
    const seconds = (copy.modifiedAt.getTime() - startedAt) / 1000;
    // An original that is newer than its copy was put back from it.
    return !isOfFill && seconds >= 0 ? [seconds] : [];
  });

  return lags.flat().length === 0 ? undefined : Math.min(...lags.flat());
}

/** RDS does not copy every backup if it cannot keep up. These are four days of four-hourly ones. */
const MAX_BACKUPS_SEARCHED = 24;

/** Like `measureFileCopies`, until the last progress that the workflow has recorded in the first vault. */
export async function measureSnapshotCopies(vault: Vault, node: string): Promise<number | undefined> {
  const lags: number[] = [];
  let searched = 0;

  for await (const { value: manifest } of readManifestsNewestFirst(vault, node)) {
    if (listSnapshotReferences(manifest).length === 0) break;

    const progressAt = await readLastCopyProgress(vault, manifest);
    if (progressAt !== undefined) lags.push((progressAt - Date.parse(manifest.sealedAt)) / 1000);

    searched += 1;
    if (lags.length > MEASURED_COPIES || searched === MAX_BACKUPS_SEARCHED) break;
  }

  // The newest copy may still be running.
  return lags.length < 2 ? undefined : Math.min(...lags.slice(1));
}
