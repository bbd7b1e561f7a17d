import { isSecondVaultCopiedOnAws } from '../../config/from-aws.ts';
import { listChainCompanionNodes } from '../../config/payloads.ts';
import type { CheckFinding } from '../../core/checks/results.ts';
import { catchErrorAsFinding, toFailFinding, toOkFinding, toWarnFinding } from '../../core/checks/results.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { formatCount } from '../../core/format-count.ts';
import { mapConcurrent } from '../../vault/concurrency.ts';
import type { SecondVaultState } from '../../vault/copies/inspect-copy.ts';
import { inspectSecondVault } from '../../vault/copies/inspect-copy.ts';
import { readMembers } from '../../vault/members/members.ts';
import { findRunsOnlyAtMember } from '../../vault/members/newer-copy.ts';
import { isMemberDisabled } from '../members/disabled.ts';
import { createDestinationOpener } from '../members/open-destination.ts';
import { formatSeconds } from '../shared/format.ts';
import { assertDiskStillMounted, openVault } from '../shared/vaults.ts';
import type { Check, CheckContext } from './check.ts';

/** `serve` and the workflow on AWS copy at least every hour. */
const MAX_COPY_LAG_SECONDS = 2 * 3600;

/** Checks that the second vault has a node's backups, intact, and none that the first vault has lost. */
export const secondVaultCheck: Check = {
  id: 'second-vault',
  title: 'second vault',
  run: async (ctx) => {
    const { secondVault } = ctx.config;
    if (secondVault === undefined) return [];
    const second = await openVault(secondVault, ctx.path);
    const nodes = [...ctx.setNodes, ...ctx.chains, ...listChainCompanionNodes({ nodes: ctx.chains })];
    const findings: CheckFinding[] = [];
    for (const { name } of nodes) {
      const found = await inspectSecondVault(ctx.vault, second, name);
      const unmounted =
        found.state === 'empty' &&
        (
          await catchErrorAsFinding(async () => {
            await assertDiskStillMounted(secondVault, ctx.path);
            return [];
          })
        )[0];
      findings.push(
        unmounted
          ? toFailFinding(unmounted.text, unmounted.remedy ?? '')
          : describeSecondVault(ctx, name, second.url, found),
      );
    }
    return findings;
  },
};

function describeSecondVault(
  { config, clock }: CheckContext,
  node: string,
  url: string,
  found: SecondVaultState,
): CheckFinding {
  if (found.state === 'ok') return toOkFinding(`${url} has every backup of ${node}`);
  if ('error' in found) {
    const { state, error } = found;
    // The vault of another account is closed to this one on purpose.
    if (state === 'unreachable' && isSecondVaultCopiedOnAws(config))
      return {
        ...toWarnFinding(`${url} is not checked: ${error.message}`, 'Run `ledgerhold status --vault` in its account.'),
        error,
      };
    const finding = { ...toFailFinding(error.message, error.remedy), code: state, kind: error.kind };
    return state === 'behind' || state === 'forked' ? { ...finding, alarm: 'VAULT_BEHIND' } : finding;
  }
  const lag = (clock.now().getTime() - Date.parse(found.since ?? '')) / 1000;
  const text = `the second vault ${url} lacks ${formatCount(found.backups, 'backup')} of ${node}`;
  const remedy = '`ledgerhold serve` copies them, and so does `ledgerhold serve --once`.';
  if (Math.abs(lag) <= MAX_COPY_LAG_SECONDS) return toWarnFinding(text, remedy);
  return {
    ...toWarnFinding(lag > 0 ? `${text}, since ${formatSeconds(lag)}` : text, remedy),
    alarm: 'SECOND_VAULT_BEHIND',
  };
}

/** Checks that no member has chain runs that the vault has lost. Only `doctor` and deliveries ask members' buckets. */
export const memberCopiesCheck: Check = {
  id: 'member-copies',
  title: 'members’ copies',
  run: async (ctx) => {
    const { vault, config, clock, signal, isProbing } = ctx;
    const members = (await readMembers(vault)).members
      .map(({ value }) => value)
      .filter(
        (member) => member.environmentBackupTarget && member.check?.reads === true && !isMemberDisabled(config, member),
      )
      .filter(({ destination }) => destination?.kind === 'folder' || (isProbing && config.aws === undefined));
    if (members.length === 0) return [];
    const openDestination = await createDestinationOpener(ctx, clock);
    const found = await mapConcurrent(members, (member) =>
      findRunsOnlyAtMember(vault, member, openDestination(member), signal).catch((error: unknown) => {
        // The `members` check reports a member that does not answer.
        if (error instanceof LedgerholdError) return undefined;
        throw error;
      }),
    );
    return found.flatMap((error) => (error === undefined ? [] : toFailFinding(error.message, error.remedy)));
  },
};
