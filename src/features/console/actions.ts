import { tryRead } from '#core/errors.ts';
import type { DamageMemory } from '#core/evidence/record.ts';
import { formatSetId } from '#core/names.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { Vault } from '#core/vault.ts';
import type { NodeBackup } from '../backup/back-up-node.ts';
import { setChainSchedule } from '../backup/chain/schedules.ts';
import { backUpAfterMakingRoom } from '../prune/make-room.ts';
import { type RestoreTestResult, testFreshBackup } from '../restore/drill/keyless-test.ts';
import type { Context, VaultContext } from '../shared/context.ts';
import { type VerifyResult, verifyBackups } from '../verify/verify-backups.ts';
import type { OutcomeJson } from './contract.ts';
import type { JobRequest } from './jobs.ts';
import { createMemberActions, deliverNewBackup } from './member-actions.ts';
import { formatFault, succeed } from './outcomes.ts';
import type { ConsoleSource } from './service.ts';

export const createActions = (ctx: VaultContext, configured: Context | undefined): ConsoleSource['actions'] => ({
  verify: (action) => createVerifyTask(ctx, action),
  ...(configured && createOperatorActions(configured)),
});

/** The actions that need the config. Each calls the use case of its command. */
function createOperatorActions(base: Context): ConsoleSource['actions'] {
  const createTask = (title: string, run: (ctx: Context) => Promise<OutcomeJson>): JobRequest => ({
    title,
    run: (caller) => run({ ...base, ...caller }),
  });
  return {
    backup: ({ node }) => createTask(`Back up ${node}`, (ctx) => backUp(ctx, node)),
    'restore-test': ({ node }) =>
      createTask(`Test a restore of ${node}`, async (ctx) => describeRestoreTest(await testFreshBackup(ctx, { node }))),
    schedule: (request) =>
      createTask(`Schedule ${request.node}`, async (ctx) => {
        const { enabled, timesADay } = await setChainSchedule(ctx, request);
        const frequency = ['once', 'twice'][timesADay - 1] ?? `${timesADay} times`;
        return succeed(
          enabled ? `Backed up ${frequency} a day, from the next scheduled time on` : 'Scheduled backups are off',
        );
      }),
    ...createMemberActions(base),
  };
}

async function backUp(ctx: Context, node: string): Promise<OutcomeJson> {
  const result = await backUpAfterMakingRoom(ctx, { node, reason: 'manual' });
  const outcome = describeBackup(result);
  if (result.kind === 'set') return outcome;

  const delivery = await tryRead(() => deliverNewBackup(ctx));
  if (delivery.failure === undefined) return { ...outcome, details: [...outcome.details, ...delivery.value] };
  ctx.report({ type: 'warning', message: `It was not delivered: ${formatFault(delivery.failure)}` });
  return outcome;
}

/** Verifies one backup, or else each node's newest and all chains. */
const createVerifyTask = (ctx: VaultContext, { backup }: { readonly backup?: string | undefined }): JobRequest => ({
  title: `Verify ${backup ?? 'the newest backups'}`,
  async run(caller) {
    const scope = (await hasUnrecordedChainDamage(ctx)) ? 'all' : 'newest';
    // Without the checkpoint, because the page says that the bytes were read at this time.
    const request = { sets: backup === undefined ? scope : [backup], mode: 'bytes', checkpoint: false } as const;
    const result = await verifyBackups({ ...ctx, ...caller }, request);
    if (result.recorded?.isRecorded === false)
      caller.report({ type: 'warning', message: `This result is not recorded: ${result.recorded.why}` });
    return describeVerification(result);
  },
});

/** Only a read of the file ends its damage, and an older file of a chain has no page with a button of its own. */
async function hasUnrecordedChainDamage(ctx: VaultContext): Promise<boolean> {
  const { unrecordedDamage }: Vault & DamageMemory = await ctx.openVault();
  return [...(unrecordedDamage?.values() ?? [])].flat().some(({ seq }) => seq === undefined);
}

export function describeVerification({ report }: VerifyResult): OutcomeJson {
  const { status, sets, chains, members, findings } = report;
  const details = [...findings, ...[...sets, ...chains, ...members].flatMap((each) => each.findings)].map(
    ({ text }) => text,
  );
  if (status === 'violated') return { severity: 'fail', message: 'Verification failed', details };
  if (status === 'unknown') return { severity: 'warn', message: 'Not everything could be verified', details };
  const counts = [
    ...(sets.length > 0 ? [formatCount(sets.length, 'backup')] : []),
    ...(chains.length > 0 ? [formatCount(chains.length, 'chain')] : []),
  ];
  const bytes = [...sets, ...chains].reduce((sum, each) => sum + each.bytes, 0);
  return { severity: 'ok', message: `Verified ${counts.join(' and ')}; ${formatBytes(bytes)} read`, details };
}

const BACKUP_SHORTCOMINGS: Readonly<Partial<Record<NodeBackup['status'], string>>> = {
  SEALED_UNPROVEN: 'but it is not known whether its databases fit together',
  SEALED_WITHOUT_IDENTITIES: 'but without the node’s identities',
  SEALED_INCOMPLETE: 'but it is incomplete',
};

function describeBackup(result: NodeBackup): OutcomeJson {
  const { manifest, warnings } = result.kind === 'set' ? result.set : result.chain;
  const sealed = `Backup ${formatSetId(manifest.value.node, manifest.value.seq)} is finished`;
  const shortcoming = BACKUP_SHORTCOMINGS[result.status];
  if (shortcoming !== undefined) return { severity: 'warn', message: `${sealed}, ${shortcoming}`, details: warnings };
  return { severity: warnings.length > 0 ? 'warn' : 'ok', message: sealed, details: warnings };
}

function describeRestoreTest({ set, outcome, reason = '' }: RestoreTestResult): OutcomeJson {
  if (outcome === 'passed') return succeed(`Backup ${set} passed its restore test`);
  return outcome === 'failed'
    ? { severity: 'fail', message: `Backup ${set} failed its restore test`, details: [reason] }
    : { severity: 'warn', message: `Backup ${set} is finished, but its restore test did not run`, details: [reason] };
}
