import type { Recovery } from '#core/checks/findings.ts';
import { advise, DEPLOY, type Remedy, setting } from '#core/checks/remedy.ts';
import {
  type CheckFinding,
  getCopyDamageCause,
  getDamageCause,
  toFailFinding,
  toOkFinding,
  toUnknownFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { COPY_DRILLS_PREFIX } from '#core/drills/copies.ts';
import { findLastGoodRestore } from '#core/evidence/queries.ts';
import {
  BACKUP_UNREADABLE,
  type Damage,
  type Evidence,
  SNAPSHOT_MISSING,
  type TaskFailure,
} from '#core/evidence/record.ts';
import { isInRepository } from '#core/kinds/kinds.ts';
import { formatSetId, parseSetSeq } from '#core/names.ts';
import { isLossAccepted } from '#core/sets/accepted-loss.ts';
import { describeDecidingStep } from '#core/sets/drill.ts';
import { describeStoredFailure } from '#core/text/failure.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { isBlockDamage } from '../chain/block-evidence.ts';
import { readAcceptedLosses, selectInForce } from '../sets/accepted-losses.ts';
import { findUnpassedOlderTest } from '../sets/older-tests.ts';
import { describeUnreadable, getTestGraceSeconds } from './confirmations.ts';
import type { Inspector, VaultCheck } from './inspect.ts';
import type { CheckedNode } from './ports.ts';

const formatTestCommand = ({ name }: CheckedNode, { keyConfirmed }: Recovery, options = ''): string =>
  `\`ledgerhold restore test --node ${name}${options}${keyConfirmed === undefined ? '' : ' --identity FILE'}\``;

/** Only a command with the config records its result, so no other ends a recorded fault. */
const formatConfigOption = ({ schedule, isRetired }: CheckedNode): string =>
  schedule !== undefined || isRetired === true ? '' : ' --config FILE';

/** Each backup's first damaged file, or a chain's first few. */
const MAX_DAMAGES_SHOWN = 20;

export const damageCheck: VaultCheck = {
  id: 'damage',
  title: 'damaged files',
  needs: 'vault',
  alarm: 'SET_DAMAGED',
  run: async (node, inspector) => {
    const evidence = await inspector.readEvidence(node);
    const { damage, unreadable, unrecorded = [] } = evidence;
    const statements =
      damage.length === 0 ? [] : await readAcceptedLosses(inspector.vault, node.name, await inspector.readTrust());
    const accepted = await selectInForce(inspector.vault, statements, evidence);
    const current = damage.filter(
      ({ vault, seq, file }) =>
        (vault === 'first' || node.hasSecondVault !== false) && !isLossAccepted(accepted, seq, file),
    );
    const byBackup = Map.groupBy(current, ({ vault, seq, file }) => `${vault} ${seq ?? file}`);
    const found = [...byBackup.values()].flatMap((files) => files.slice(0, 1)).slice(-MAX_DAMAGES_SHOWN);
    return [
      ...found.map((each) => toDamageFinding(node, each, unrecorded.includes(each.file))),
      ...(unreadable === undefined ? [] : [toUnreadableFinding(unreadable)]),
    ];
  },
};

function adviseGivingUp({ name, isRetired }: CheckedNode, { vault, seq }: Damage): string {
  if (seq === undefined) return '';
  if (isRetired === true) return ` If there is none, run \`ledgerhold prune --forget ${formatSetId(name, seq)}\`.`;

  return ` If there is none, ${vault === 'first' ? 'take a newer backup and ' : ''}run \`ledgerhold prune --damaged\`.`;
}

function adviseOnDamage(node: CheckedNode, damage: Damage, isUnrecorded: boolean): string {
  const command = `run \`ledgerhold verify --all${formatConfigOption(node)}\``;
  const verify = isUnrecorded ? 'verify the backup again in this console' : command;
  if (isBlockDamage(damage.file))
    return `Check that the genesis is the one that the nodes run with, and ${verify}. If that fails again, export the chain from another node under another name.`;

  const otherwise = isUnrecorded ? '' : adviseGivingUp(node, damage);
  return `Put the file back from another copy of the ${isInRepository(damage.file) ? 'repository' : 'vault'}, and ${verify}.${otherwise}`;
}

function toDamageFinding(checked: CheckedNode, damage: Damage, isUnrecorded: boolean): CheckFinding {
  const node = checked.name;
  const { vault, seq, file, text } = damage;
  const what = `${seq === undefined ? node : formatSetId(node, seq)} is damaged${vault === 'first' ? '' : ' in the second vault'}`;
  const remedy = adviseOnDamage(checked, damage, isUnrecorded);
  const finding = { ...toFailFinding('FILE_DAMAGED', `${what}: ${text}`, remedy), occurrence: `${vault} ${file}` };

  // A chain's file belongs to no single backup.
  const damaged = seq === undefined ? file : formatSetId(node, seq);
  return { ...finding, cause: vault === 'first' ? getDamageCause(damaged) : getCopyDamageCause(damaged) };
}

const toUnreadableFinding = (key: string): CheckFinding => ({
  ...toUnknownFinding(
    'EVIDENCE_UNREADABLE',
    `what was found in the backups is not known: ${describeUnreadable(key)}`,
    'Find out who can write to the vault. Then run `ledgerhold verify --all`, which writes a new record.',
  ),
  alarm: 'SET_UNPROVEN',
});

export const keyCheck: VaultCheck = {
  id: 'key',
  title: 'decryption key',
  needs: 'vault',
  alarm: 'KEY_UNCONFIRMED',
  appliesTo: ({ kind }) => kind === 'sets',
  run: async (node, inspector) => {
    const { keyConfirmed } = await inspector.readRecovery(node);
    if (keyConfirmed?.state !== 'bad') return [];
    const remedy = advise`Run \`ledgerhold doctor --node ${node.schedule?.chain ?? node.name} --identity FILE\` with the key that you keep. If it fails, put that key’s recipient into ${setting('encryption.recipients')}, and back up.${DEPLOY}`;
    // Only a warning, because `doctor --identity` is what ends it.
    return [
      { ...toWarnFinding('KEY_UNCONFIRMED', `${node.name}: ${keyConfirmed.text}`, remedy), alarm: 'KEY_UNCONFIRMED' },
    ];
  },
};

/** The problem of a node that lacks no evidence other than a test of its decryption key. */
export const KEY_UNTESTED = 'KEY_UNTESTED';

/** Warns of what was never done, or long ago. */
export const confirmationsCheck: VaultCheck = {
  id: 'confirmations',
  title: 'last tested',
  needs: 'vault',
  run: async (node, inspector) => {
    const recovery = await inspector.readRecoveryBeforeFall(node);
    const { read, restoreTested, keyConfirmed } = recovery;
    const known = [read, restoreTested, keyConfirmed].flatMap((each) => each ?? []);
    const open = known
      .filter(({ isImpossible }) => isImpossible !== true)
      .filter(({ state }) => state === 'never' || state === 'stale');
    const describe = (some: typeof known) => `${node.name}: ${some.map(({ text }) => text).join(', ')}`;
    if (open.length === 0) return known.some(({ state }) => state === 'good') ? [toOkFinding(describe(known))] : [];
    const command = open.some((each) => each === restoreTested)
      ? formatTestCommand(node, recovery)
      : open.some((each) => each === keyConfirmed)
        ? `\`ledgerhold verify --deep --identity FILE\``
        : `\`ledgerhold verify ${node.kind === 'chain' ? '--all' : (recovery.backup ?? '--all')}\``;
    const remedy = adviseConfirming(
      node,
      command,
      open.some((each) => each === restoreTested),
    );

    const isKeyUntested = open.every((each) => each === keyConfirmed && each.state === 'never');
    const problem = isKeyUntested ? KEY_UNTESTED : 'UNCONFIRMED';
    return [{ ...toWarnFinding(problem, describe(open), remedy), occurrence: 'UNCONFIRMED' }];
  },
};

function adviseConfirming({ testsSetting }: CheckedNode, command: string, isTest: boolean): Remedy {
  // Only the stack's workflow can restore snapshots, so the command fails without it.
  if (testsSetting?.key === 'aws.drills')
    return isTest
      ? advise`Turn on restore tests with ${testsSetting}.${DEPLOY} Then run ${command}.`
      : `Run ${command}.`;

  const offer = testsSetting ? advise` For tests by \`serve\`, set ${testsSetting}.${DEPLOY}` : '';
  return advise`Run ${command}.${offer}`;
}

export const restoreTestCheck: VaultCheck = {
  id: 'restore-test',
  title: 'restore test',
  needs: 'vault',
  run: async (node, inspector) => [
    ...(await checkNewestTest(node, inspector)),
    ...(await checkTestDue(node, inspector)),
    ...(await checkOlderTest(node, inspector)),
  ],
};

async function checkNewestTest(node: CheckedNode, inspector: Inspector): Promise<CheckFinding[]> {
  const { key, record: drill } = (await inspector.readDrill(node)) ?? {};
  const { seq = 0, failure, at = '' } = (await inspector.readNewestTests(node)).restores.at(-1) ?? {};
  // A second account records its own tests, with `--vault`.
  const options = key?.startsWith(COPY_DRILLS_PREFIX) === true ? '' : formatConfigOption(node);
  const command = formatTestCommand(node, await inspector.readRecovery(node), options);
  const remedy = `Fix the cause, then run ${command}.`;
  const toFinding = (set: string, why: string) =>
    toWarnFinding('RESTORE_TEST_FAILED', `the restore test of ${set} did not pass: ${why}`, remedy);
  if (drill?.outcome === 'failed')
    return [
      { ...toFinding(drill.set, describeDecidingStep(drill.steps)), alarm: 'DRILL_FAILED', occurrence: drill.endedAt },
    ];
  // A later test that could not run does not end the alarm.
  if (failure !== undefined)
    return [{ ...toFinding(formatSetId(node.name, seq), failure), alarm: 'DRILL_FAILED', occurrence: at }];
  if (drill?.outcome === 'unknown')
    return [
      toWarnFinding(
        'RESTORE_TEST_UNFINISHED',
        `${drill.set} was not tested, because its restore test could not finish: ${describeDecidingStep(drill.steps)}`,
        remedy,
      ),
    ];
  if (key === undefined || drill !== undefined) return [];
  const unknown = `the result of the newest restore test is unknown: ${key} is unreadable, or not signed by a trusted key`;
  return [toWarnFinding('RESTORE_TEST_UNKNOWN', unknown, `Run ${command}. \`ledgerhold verify\` shows the cause.`)];
}

async function checkOlderTest(node: CheckedNode, inspector: Inspector): Promise<CheckFinding[]> {
  if (node.kind !== 'sets') return [];
  const test = await findUnpassedOlderTest(inspector.vault, node.name, await inspector.readTrust());
  if (test === undefined) return [];

  const hasFailed = test.outcome === 'failed';
  const options = ` --set ${parseSetSeq(test.set)}${formatConfigOption(node)}`;
  const command = formatTestCommand(node, await inspector.readRecovery(node), options);
  const finding = toWarnFinding(
    hasFailed ? 'OLDER_TEST_FAILED' : 'OLDER_TEST_UNFINISHED',
    `the older backup ${test.set} ${hasFailed ? 'failed its restore test' : 'was not tested'}: ${describeDecidingStep(test.steps)}`,
    `Fix the cause, then run ${command}. If that is not possible, test the next kept backup.`,
  );
  return [{ ...finding, alarm: 'OLDER_TEST_FAILED', occurrence: `${test.set} ${test.outcome}` }];
}

/** Tests that were just turned on get the time for their first run. */
async function checkTestDue(node: CheckedNode, inspector: Inspector): Promise<CheckFinding[]> {
  const { name, testEverySeconds, schedule } = node;
  const { restoreTested } = await inspector.readRecovery(node);
  const isDue =
    restoreTested?.isImpossible !== true && (restoreTested?.state === 'never' || restoreTested?.state === 'stale');
  if (testEverySeconds === undefined || schedule?.enabled !== true || !isDue) return [];
  const evidence = await inspector.readEvidence(node);
  const starts = [schedule.since, evidence.failures.find(({ task }) => task === 'restore-test')?.at];
  if (!starts.some((at) => at !== undefined && getAgeSeconds(at, inspector.now) > getTestGraceSeconds(node))) return [];
  const text = `${name}: a restore test is due every ${formatSeconds(testEverySeconds)}, but ${describeLastTest(evidence)}`;
  const remedy = 'Check that `ledgerhold serve` runs, and see its log for why the test does not.';
  return [{ ...toWarnFinding('RESTORE_TEST_OVERDUE', text, remedy), alarm: 'DRILL_OVERDUE' }];
}

function describeLastTest(evidence: Evidence): string {
  const at = findLastGoodRestore(evidence)?.at;
  return at === undefined ? 'none has passed' : `the last one passed on ${at.slice(0, 10)}`;
}

const TASK_TEXTS: Readonly<Record<TaskFailure['task'], string>> = {
  retention: 'retention failed',
  'read-back': 'backups were not read back',
  'restore-test': 'the restore test did not run',
};

const FORGET_REMEDY = 'Give up each of these backups with `ledgerhold prune --forget BACKUP`.';

export const tasksCheck: VaultCheck = {
  id: 'tasks',
  title: 'scheduled tasks',
  needs: 'vault',
  run: async (node, inspector) =>
    (await inspector.readEvidence(node)).failures
      // Tests that could not run may have been turned off since.
      .filter(({ task }) => task !== 'restore-test' || node.testsSetting === undefined)
      // The check `read-back` reports it.
      .filter(({ name }) => name !== BACKUP_UNREADABLE)
      .map(({ task, name, message, remedy = 'See the log of `serve`.' }) =>
        name === SNAPSHOT_MISSING
          ? {
              ...toFailFinding('SNAPSHOT_MISSING', message, node.isRetired === true ? FORGET_REMEDY : remedy),
              occurrence: name,
              alarm: 'SET_DAMAGED',
            }
          : {
              ...toWarnFinding(
                'TASK_FAILED',
                `${node.name}: ${TASK_TEXTS[task]}: ${describeStoredFailure({ name, message })}`,
                remedy,
              ),
              occurrence: name,
              ...(task === 'retention' && { alarm: 'RETENTION_FAILED' }),
            },
      ),
};
