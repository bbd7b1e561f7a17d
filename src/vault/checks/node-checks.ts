import { type AlarmName, getRunbookPath } from '#core/alarms/alarms.ts';
import { describeReplacedFinalBlocks, describeSplit, SPLIT_REMEDY } from '#core/chain/observations.ts';
import { isPassingError } from '#core/checks/grace.ts';
import { advise, DEPLOY } from '#core/checks/remedy.ts';
import {
  type CheckFinding,
  getDamageCause,
  toFailFinding,
  toOkFinding,
  toUnknownFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { readOrElse } from '#core/errors.ts';
import { assertBackupAllowed, listPossiblyReplacedSources } from '#core/restore/backup-guard.ts';
import { describeOpenRun } from '#core/restore/open-step.ts';
import { describeRollback, isProvisional } from '#core/sets/rollback.ts';
import { describeStoredFailure, omitThirdPartyMessage } from '#core/text/failure.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { isInFuture } from '#core/time/future.ts';
import { getLossLimitSeconds } from '#core/time/loss-limit.ts';
import type { Finding } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { findObservedSplit, findRecentFinalBlockReplacement } from '../chain/observations.ts';
import { buildBackupGuardFromRestoreLog } from '../sets/backup-guard.ts';
import { adviseTimeBeforeFall } from '../sets/last-seen.ts';
import { findLastFailure } from '../sets/newest-attempt.ts';
import { commitmentsCheck } from './commitments.ts';
import { confirmationsCheck, damageCheck, keyCheck, restoreTestCheck, tasksCheck } from './evidence.ts';
import { adviseOnRefusedGenesis, toGenesisFindings } from './genesis.ts';
import { identitiesCheck } from './identities.ts';
import { getLossSeconds, hasGoneBack, type Inspector, type VaultCheck } from './inspect.ts';
import { keySecretsCheck } from './key-secrets.ts';
import { toCopyFindings } from './ledger-copies.ts';
import { readLossClock } from './loss-clock.ts';
import { findLostDatabase } from './lost-database.ts';
import type { CheckedNode, Rejection } from './ports.ts';
import { probeFailureCheck } from './probe.ts';
import { overdueReadsCheck } from './read-back.ts';
import { findLastRecovery, isOpen } from './recoveries.ts';
import { restartCheck } from './restart.ts';
import { restoreNeedsCheck } from './restore-needs.ts';
import { historyGapCheck, retentionWaitCheck } from './retention.ts';
import type { CheckJob } from './run.ts';
import { scheduleCheck } from './schedule.ts';
import { schemaCheck } from './schema.ts';
import { findUsableUpTo, getOldestTime } from './sets.ts';
import { listStandstills, STANDSTILL_REMEDY, standstillCheck } from './standstill.ts';
import { findUnretainedSnapshots } from './unretained-snapshots.ts';

const formatBackupRemedy = (node: string): string =>
  `Run \`ledgerhold backup --node ${node}\`, and check that its schedule runs.`;

/** A new run mends neither a chain's history nor a fork. */
function formatRejectionRemedy({ name, kind }: CheckedNode, rejection: Rejection | undefined): string {
  if (rejection?.remedy !== undefined) return rejection.remedy;
  if (rejection?.cause === 'genesis') return adviseOnRefusedGenesis(name);
  if (kind === 'chain' && rejection?.cause === 'damaged') return VERIFY_REMEDY;
  if (rejection?.cause === 'archived')
    return `\`ledgerhold restore plan --node ${name}\` prints the command that thaws it. Change the lifecycle rule, so that the newest backup stays readable.`;
  if (rejection?.cause === 'replaced')
    return `Run \`ledgerhold restore plan --node ${name}\`. If the replacement has all the data, run \`ledgerhold accept-rollback --node ${name}\` instead.`;
  if (rejection?.cause === 'unstartable')
    return `Install the version that ${name} had before, and restore an earlier backup with \`ledgerhold restore run --node ${name}\`.`;
  if (rejection?.cause !== 'conflict') return formatBackupRemedy(name);
  if (rejection.isPruned === true)
    return `Run \`ledgerhold backup --node ${name}\`, and let its source prune only what is older than its backups.`;
  return `If ${name} has forked, run \`ledgerhold restore plan --lost ${name}\`. Otherwise check that this machine’s clock is right. Then run \`ledgerhold backup --node ${name}\`.`;
}

/** A backup that was ruled out for any other cause needs a person, whatever comes next. */
const MENDED_BY_BACKUP: readonly Rejection['cause'][] = [
  'other-source',
  'not-fitting',
  'discarded',
  'too-old',
  'unverified',
];

export const restorableCheck: VaultCheck = {
  id: 'restorable',
  title: 'restore point',
  needs: 'vault',
  alarm: 'RPO_EXCEEDED',
  run: async (node, inspector) => {
    const { now } = inspector;
    const { name } = node;
    const schedule = await inspector.readSchedule(node);
    const backups = await inspector.readBackups(node);
    const { newest, usable, fitting, rejections, doubt, genesis, ruleChange, isCatchingUp } = backups;
    const [rejection] = rejections;
    const standstills = await listStandstills(node, inspector);
    const remedy = standstills.length > 0 ? STANDSTILL_REMEDY : formatRejectionRemedy(node, rejection);
    const limit =
      schedule?.enabled === true
        ? getLossLimitSeconds(schedule.everySeconds, usable?.runSeconds)
        : Number.POSITIVE_INFINITY;
    const { overdueAt, isRescheduled } = await readLossClock(node, inspector);
    const isWithinLimit = now.getTime() <= overdueAt;
    const isExpected = isWithinLimit && (isRescheduled || isCatchingUp === true);
    const toProblem = (problem: string, text: string): CheckFinding => ({
      ...(schedule?.enabled === false || isExpected ? toWarnFinding : toFailFinding)(problem, text, remedy),
      endsWithBackup: rejections.every(({ cause }) => MENDED_BY_BACKUP.includes(cause)),
    });
    if (newest === undefined) {
      if (schedule?.enabled === false) return [];
      const advice = `${remedy} If it had backups, the vault was moved or deleted: put it back first.`;
      const finding = toWarnFinding('NO_BACKUP', `${name} has no backup yet`, advice);
      return [isWithinLimit ? finding : { ...finding, alarm: 'RPO_EXCEEDED', endsWithBackup: true }];
    }
    if (usable === undefined) {
      const text = `${name} cannot be restored: ${rejection?.text}`;
      // The next run ends these two by itself, and `doctor` is run before it.
      if (rejection?.cause === 'other-source')
        return [{ ...toOtherSourceFinding(name, text), alarm: 'RPO_EXCEEDED', endsWithBackup: true }];
      if (isWithinLimit && rejections.every(({ cause }) => cause === 'unverified') && rejection !== undefined)
        return [toWarnFinding('NOT_RESTORABLE', text, remedy)];
      const isDamaged = node.kind === 'sets' && rejection?.cause === 'damaged';
      return [{ ...toProblem('NOT_RESTORABLE', text), ...(isDamaged && { cause: getDamageCause(newest.id) }) }];
    }
    const loss = getLossSeconds(usable, now);
    const lost = loss === undefined ? 'an unknown time' : formatSeconds(loss);
    const { backup, isReplicated, isLossUnknown } = await inspector.readRecovery(node);
    const kept = (await hasGoneBack(node, inspector)) ? (await inspector.readRecoveryBeforeFall(node)).backup : backup;
    const age = `${isReplicated ? 'its replica has every change, and ' : ''}${usable.id} is ${lost} old`;
    const text = `${name}: ${(isReplicated ?? isLossUnknown) ? age : `a restore from ${usable.id} would lose ${lost}`}`;
    const passed = kept === backup ? text : `${name}: a restore needs ${kept}, the last backup before it went back`;
    const isOverdue = loss === undefined || loss > limit;
    const unfit = fitting === undefined ? rejections.find(({ cause }) => cause === 'not-fitting') : undefined;
    const ofLimit = Number.isFinite(limit) ? [`the limit is ${formatSeconds(limit)}`] : [];
    return [
      ...(await inspector.readMissingGenerations(node)),
      isOverdue ? toProblem('LOSS_OVER_LIMIT', [text, ...ofLimit, ...standstills].join('; ')) : toOkFinding(passed),
      ...(rejection?.cause === 'other-source' ? [toOtherSourceFinding(name, rejection.text)] : []),
      ...toGenesisFindings(name, genesis, ruleChange),
      ...(rejection?.cause === 'archived' ? [toWarnFinding('BACKUP_ARCHIVED', rejection.text, remedy)] : []),
      ...(rejection?.cause === 'discarded' ? [toWarnFinding('BACKUP_DISCARDED', rejection.text, remedy)] : []),
      ...(rejection?.cause === 'unstartable' ? [toWarnFinding('BACKUP_CANNOT_START', rejection.text, remedy)] : []),
      ...(doubt === undefined
        ? []
        : [
            toDoubtFinding(`${usable.id}: ${doubt}`, schedule?.enabled === true && backups.isCheckedElsewhere !== true),
          ]),
      ...(isOverdue ? [] : await checkLossWithSources(node, inspector)),
      ...(unfit === undefined
        ? []
        : [
            toWarnFinding(
              'BACKUP_AHEAD_OF_SOURCE',
              `no recent backup of ${name} fits if its source is lost too: ${unfit.text}`,
              FIT_REMEDY,
            ),
          ]),
    ];
  },
};

/** A scheduled node that may not be restorable needs a person, so somebody must be notified. */
const toDoubtFinding = (text: string, isScheduled: boolean): CheckFinding => ({
  ...toWarnFinding('BACKUP_IN_DOUBT', text, 'Give this machine the access, or check it where that is possible.'),
  ...(isScheduled && { alarm: 'CHECK_FAILED' }),
});

/** The answer names an older backup if the newest does not fit its sources' backups. That one must be recent too. */
async function checkLossWithSources(node: CheckedNode, inspector: Inspector): Promise<CheckFinding[]> {
  const { fitting } = await inspector.readBackups(node);
  if ((await inspector.readMissingGenerations(node)).length > 0) return [];

  const { lossSeconds = Number.POSITIVE_INFINITY, maxLossSeconds } = await inspector.readRecovery(node);
  if (fitting === undefined || maxLossSeconds === undefined || lossSeconds <= maxLossSeconds) return [];
  const text = `${node.name}: ${fitting.id} is its newest backup that fits those of ${fitting.sourceNodes.join(', ')}, and would lose more than ${formatSeconds(maxLossSeconds)}`;
  const commands = fitting.sourceNodes.map((source) => `\`ledgerhold backup --node ${source}\``);
  const remedy = `Run ${commands.join(' and ')}: a source’s backup must be newer than its readers’.`;
  return [
    {
      ...toFailFinding('FITTING_BACKUP_TOO_OLD', text, remedy),
      endsWithBackup: true,
      lastGoodAt: getOldestTime(fitting.capturedAt),
    },
  ];
}

const toOtherSourceFinding = (node: string, text: string): CheckFinding => ({
  ...toWarnFinding(
    'OTHER_SOURCE',
    text,
    advise`If the config is the outdated one, correct it.${DEPLOY} Then run \`ledgerhold backup --node ${node}\`.`,
  ),
  occurrence: 'OTHER_SOURCE',
});
const FIT_REMEDY = 'Back up the source now: its backup must be newer than those of its readers.';
const VERIFY_REMEDY = 'Run `ledgerhold verify --all`, and put back what it names from another copy of the vault.';

const ORDER_CODES: readonly string[] = ['ORDER_VIOLATED', 'POSITIONS_VIOLATED'];

/** A damaged set may have a finding for each of its files. */
const MAX_DAMAGES_SHOWN = 20;

const newestBackupCheck: VaultCheck = {
  id: 'newest-backup',
  title: 'newest backup',
  needs: 'vault',
  alarm: 'SET_DAMAGED',
  run: async (node, inspector) => {
    const { newest } = await inspector.readBackups(node);
    if (newest === undefined) return [];
    const toCheckFinding = ({ level, code, text }: Finding): CheckFinding => {
      const about = `${newest.id}: ${text}`;
      if (level === 'unknown')
        return {
          ...toUnknownFinding('BACKUP_UNPROVEN', about, 'Run `ledgerhold verify`.'),
          occurrence: code,
          alarm: 'SET_UNPROVEN',
        };
      if (!ORDER_CODES.includes(code))
        return {
          ...toFailFinding('BACKUP_DAMAGED', about, VERIFY_REMEDY),
          occurrence: code,
          cause: getDamageCause(newest.id),
        };
      return {
        ...toFailFinding('BACKUP_OUT_OF_ORDER', about, 'Never restore this backup.'),
        occurrence: code,
        alarm: 'ORDER_VIOLATED',
      };
    };
    return newest.findings
      .filter(({ level }) => level !== 'note')
      .slice(0, MAX_DAMAGES_SHOWN)
      .map(toCheckFinding);
  },
};

const clockCheck: VaultCheck = {
  id: 'clock',
  title: 'dates',
  needs: 'vault',
  alarm: 'CLOCK_WRONG',
  run: async (node, inspector) => {
    const { now } = inspector;
    const { id, sealedAt } = (await inspector.readBackups(node)).newest ?? {};
    if (sealedAt === undefined || !isInFuture(sealedAt, now)) return [];
    const text = `${id} is dated ${sealedAt.toISOString()}, ${formatSeconds(-getAgeSeconds(sealedAt, now))} ahead of this clock`;
    return [
      toFailFinding(
        'BACKUP_IN_FUTURE',
        text,
        `Set the clock that is wrong, then run \`ledgerhold backup --node ${node.name}\`.`,
      ),
    ];
  },
};

/** Errors that have their own alarm instead of RUN_FAILED, because they need another runbook. */
export const RUN_ALARMS = {
  OrderViolated: 'ORDER_VIOLATED',
  ConsensusStalled: 'CONSENSUS_STALLED',
  DiskTooFull: 'DISK_TOO_FULL',
  NodeNotContinued: 'NODE_WENT_BACK',
} as const satisfies Record<string, AlarmName>;

export const getAlarmForRunError = (errorName: string) =>
  Object.hasOwn(RUN_ALARMS, errorName) ? RUN_ALARMS[errorName as keyof typeof RUN_ALARMS] : 'RUN_FAILED';

/** Names the cause of a run's alarm, so that there is one notification for each slot and kind of error. */
export const formatAlarmReason = (slot: string, errorName: string): string => `${slot} ${errorName}`;

const lastRunCheck: VaultCheck = {
  id: 'last-run',
  title: 'last run',
  needs: 'vault',
  run: async (node, inspector) => [
    ...(await findFailedRun(node, inspector)),
    ...(await findUnretainedSnapshots(node, inspector)),
  ],
};

async function findFailedRun(node: CheckedNode, inspector: Inspector): Promise<CheckFinding[]> {
  const { sealedAt } = (await inspector.readBackups(node)).newest ?? {};
  const { isOnAws = false } = (await inspector.readSchedule(node)) ?? {};
  const attempt = await inspector.readAttempt(node);
  const lease = attempt && (await findLastFailure(attempt, { ...inspector, sealedAt, isOnAws }));
  if (lease?.error === undefined) return [];
  const {
    name,
    message,
    remedy = `Run \`ledgerhold backup --node ${node.name}\`. If the cause remains, its error says how to correct it.`,
  } = lease.error;
  // A stack mails this text. The execution's history has the whole error.
  const quoted = isOnAws ? omitThirdPartyMessage(name, message) : message;
  const lost = await findLostDatabase(inspector, lease);
  // Only a warning, because the cause may be mended by now. A run that a person stopped raises no alarm.
  const finding = toWarnFinding(
    'BACKUP_FAILED',
    `${node.name}: the backup for ${lease.slot} failed: ${describeStoredFailure({ name, message: quoted })}`,
    lost?.remedy ?? remedy,
  );
  if (name === 'Interrupted') return [finding];

  const failure: CheckFinding = {
    ...finding,
    alarm: getAlarmForRunError(name),
    occurrence: formatAlarmReason(lease.slot, name),
    cause: { error: name },
    endsWithBackup: isPassingError(name),
    lastGoodAt: sealedAt ?? new Date(0),
  };
  return lost === undefined ? [failure] : [{ ...lost, cause: { error: name } }, failure];
}

/** The secret with the identities is updated after the set is sealed. */
const PROMOTION_SECONDS = 900;

const secretsCheck: VaultCheck = {
  id: 'secrets',
  title: 'secrets on AWS',
  needs: 'aws',
  alarm: 'IDENTITY_UNREADABLE',
  appliesTo: ({ secrets }) => secrets !== undefined,
  run: async (node, inspector) => {
    const { credentials = [], identities } = node.secrets ?? {};
    const findings: CheckFinding[] = [];
    for (const secret of [...credentials, ...(identities === undefined ? [] : [identities])]) {
      const { fault, current } = await inspector.inspectSecret(secret);
      const isOutdated =
        fault === undefined && secret === identities && (await isSecretOutdated(node, current, inspector));
      const why = isOutdated ? 'its current version is not the one that the newest backup stored' : fault;
      if (why === undefined) continue;
      const finding = toWarnFinding(
        'SECRET_UNUSABLE',
        `${node.name}: the secret ${secret}: ${why}`,
        'Restore the secret, or deploy and back up.',
      );
      findings.push({ ...finding, alarm: 'IDENTITY_UNREADABLE' });
    }
    return findings;
  },
};

async function isSecretOutdated(node: CheckedNode, current: string | undefined, inspector: Inspector) {
  const { sealedAt, receipts = [] } = (await inspector.readBackups(node)).newest?.set ?? {};
  if (sealedAt === undefined || getAgeSeconds(sealedAt, inspector.now) < PROMOTION_SECONDS) return false;
  const stored = [...receipts.values()].map(({ notes }) => notes['secret.versionId']).find(Boolean);
  return stored !== undefined && stored !== current;
}

const replacedBlocksCheck: VaultCheck = {
  id: 'replaced-blocks',
  title: 'final blocks',
  needs: 'vault',
  alarm: 'BLOCKS_REPLACED',
  appliesTo: ({ kind }) => kind === 'chain',
  run: async ({ name }, { vault, now }) => {
    const replaced = await findRecentFinalBlockReplacement(vault, name, now);
    const split = await findObservedSplit(vault, name);
    const remedy = `Follow ${getRunbookPath('BLOCKS_REPLACED')}.`;
    // Only warnings, because they last a day, or until the next backup, whatever a person does.
    return [
      ...(replaced
        ? [
            {
              ...toWarnFinding('FINAL_BLOCKS_REPLACED', describeReplacedFinalBlocks(replaced), remedy),
              occurrence: replaced.set,
            },
          ]
        : []),
      ...(split
        ? [
            {
              ...toWarnFinding('SPLIT', `${name}: as of the last backup, ${describeSplit(split)}`, SPLIT_REMEDY),
              occurrence: 'SPLIT',
            },
          ]
        : []),
    ].map((finding): CheckFinding => ({ ...finding, alarm: 'BLOCKS_REPLACED' }));
  },
};

/** A restore blocks backups until it has ended, and for ever of the databases that it has replaced. */
const restoreLogCheck: VaultCheck = {
  id: 'old-nodes',
  title: 'earlier restores',
  needs: 'vault',
  appliesTo: ({ kind }) => kind === 'sets',
  run: async ({ name, readSources }, { vault }) => {
    const addresses = (await readSources?.()) ?? new Map<string, string>();
    const guard = await buildBackupGuardFromRestoreLog(vault, name);
    const recovery = guard.unfinished && (await findLastRecovery(vault, name));
    if (recovery !== undefined && isOpen(recovery)) {
      const { text, remedy } = describeOpenRun(name, recovery.by, recovery.run);
      return [
        {
          ...toFailFinding('RestoreUnfinished', text, remedy),
          occurrence: 'RestoreUnfinished',
          kind: 'refused',
        },
      ];
    }
    assertBackupAllowed(name, guard, (component) => addresses.get(component));
    return listPossiblyReplacedSources(name, guard, addresses).map(({ message, remedy }) =>
      toWarnFinding('SOURCE_MAY_BE_REPLACED', message, remedy),
    );
  },
};

const rollbackCheck: VaultCheck = {
  id: 'rollback',
  title: 'position over time',
  needs: 'vault',
  alarm: 'NODE_WENT_BACK',
  appliesTo: ({ kind }) => kind === 'sets',
  run: async (node, inspector) =>
    mapConcurrent(await inspector.readOpenRollbacks(node), async (rollback) => {
      const usable = await readOrElse(
        () => findUsableUpTo(inspector.listSets(node), rollback.seq),
        // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the alarm must not depend on it, and names the kept backup
        () => undefined,
      );
      const byLog = await adviseTimeBeforeFall(inspector, rollback);
      const { message, remedy } = describeRollback(rollback, byLog, usable?.id);
      if (isProvisional(rollback)) return toWarnFinding('REPLACEMENT_UNCONFIRMED', message, remedy);
      return { ...toFailFinding('NODE_WENT_BACK', message, remedy), occurrence: String(rollback.seq) };
    }),
};

const ledgerCopyCheck: VaultCheck = {
  id: 'ledger-copy',
  title: 'copy of the ledger',
  needs: 'vault',
  appliesTo: ({ kind }) => kind === 'sets',
  run: async (node, inspector) => {
    const { usable } = await inspector.readBackups(node);
    const isCritical = usable !== undefined && (await inspector.readSchedule(node))?.enabled !== false;
    const findings = toCopyFindings(node.name, await inspector.readCopies(node), isCritical);
    return [...findings, ...((await node.listUnread?.('copies')) ?? [])];
  },
};

/** The checks of one node. `CHECKS` in `features/checks` continues this list. */
export const VAULT_CHECKS: readonly VaultCheck[] = [
  restorableCheck,
  ledgerCopyCheck,
  newestBackupCheck,
  probeFailureCheck,
  damageCheck,
  keyCheck,
  clockCheck,
  standstillCheck,
  commitmentsCheck,
  schemaCheck,
  restartCheck,
  rollbackCheck,
  lastRunCheck,
  scheduleCheck,
  identitiesCheck,
  secretsCheck,
  restoreNeedsCheck,
  restoreTestCheck,
  confirmationsCheck,
  tasksCheck,
  historyGapCheck,
  retentionWaitCheck,
  overdueReadsCheck,
  replacedBlocksCheck,
  keySecretsCheck,
  restoreLogCheck,
];

export const createVaultCheckJobs = (node: CheckedNode, inspector: Inspector): CheckJob[] =>
  VAULT_CHECKS.filter((check) => check.appliesTo?.(node) ?? true).map((check) => ({
    check,
    subject: node.name,
    run: () => check.run(node, inspector),
  }));
