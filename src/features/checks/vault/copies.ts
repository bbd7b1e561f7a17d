import { listChainCompanionNodes } from '#config/chain/payloads.ts';
import { isSecondVaultCopiedOnAws } from '#config/from-aws.ts';
import type { ChainManifest } from '#core/chain/chain.ts';
import { describeData } from '#core/checks/confirmations.ts';
import type { HealthFinding } from '#core/checks/findings.ts';
import { advise, DEPLOY, setting } from '#core/checks/remedy.ts';
import {
  type CheckFinding,
  checkUnlessUnread,
  getCause,
  getCopyDamageCause,
  toFailFinding,
  toOkFinding,
  toSkippedFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { FILE_COPY_LAG_SECONDS } from '#core/copies/copies.ts';
import { MAX_AWAITING_COPY } from '#core/decision/awaited.ts';
import { LedgerholdError } from '#core/errors.ts';
import { listData } from '#core/kinds/kinds.ts';
import { type Member } from '#core/members/members.ts';
import { formatSetId } from '#core/names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { formatCount } from '#core/text/format-count.ts';
import { isSameVault, type Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { CheckTimedOut, withTimeLimit } from '#io/async/time-limit.ts';
import { readCopiedBackups } from '#vault/copies/copied-backups.ts';
import type { SecondVaultState } from '#vault/copies/inspect-copy.ts';
import { inspectSecondVault } from '#vault/copies/inspect-copy.ts';
import { findRunsOnlyAtMember } from '#vault/members/newer-copy.ts';
import { countAwaitingCopy } from '#vault/policy/awaiting-copy.ts';
import { isMemberDisabled } from '../../members/disabled.ts';
import { createDestinationOpener } from '../../members/open-destination.ts';
import { formatSeconds } from '../../shared/format.ts';
import { assertDiskStillMounted, openVault } from '../../shared/vaults.ts';
import type { Check, CheckContext } from '../check.ts';

/** Below the limit of the check, because a second vault that hangs is a fault, and no reason to leave it unchecked. */
const SECOND_VAULT_TIMEOUT_SECONDS = 100;

/** Checks that the second vault has a node's backups, intact, and none that the first vault has lost. */
export const secondVaultCheck: Check = {
  id: 'second-vault',
  title: 'second vault',
  run: async (ctx) => {
    const { secondVault } = ctx.config;
    if (secondVault === undefined) return [];
    const second = await openVault(secondVault, ctx);
    if (isSameVault(second, ctx.vault))
      return [
        toWarnFinding(
          'SECOND_VAULT_IS_FIRST',
          `${second.url} is the vault itself, not a copy`,
          advise`Name another place as ${setting('secondVault')}.${DEPLOY}`,
        ),
      ];
    const nodes = [...ctx.setNodes, ...ctx.chains, ...listChainCompanionNodes({ nodes: ctx.chains })];
    return mapConcurrent(nodes, async ({ name }) => {
      const found = await withTimeLimit(SECOND_VAULT_TIMEOUT_SECONDS, ctx.signal, async () => {
        const state = await inspectSecondVault(ctx.vault, second, name, {
          copiesSnapshots: isSecondVaultCopiedOnAws(ctx.config),
        });
        if (state.state === 'empty') await assertDiskStillMounted(secondVault, ctx.path);
        return state;
      }).catch((error: unknown): SecondVaultState => {
        if (error instanceof LedgerholdError) return { state: 'unreachable', error };
        throw error;
      });

      const finding = describeSecondVault(ctx, name, second.url, found);
      const detailed = await (found.state === 'ok'
        ? findSingleCopies(ctx, name, second)
        : addAwaitingCopy(ctx, name, finding));

      // The check of a chain also covers the nodes of its private payloads.
      return { ...(detailed ?? finding), nodes: [name] };
    });
  },
};

/** Whether the finding says that a working second vault lacks the newest backups of its subject. */
export const isCopyMissing = ({ problem }: HealthFinding): boolean =>
  problem === 'COPY_PENDING' || problem === 'COPY_OVERDUE';

/** An older backup may lack its copy although the newest has one. Under `serve`, the copy itself reports its failure. */
async function findSingleCopies(ctx: CheckContext, node: string, second: Vault): Promise<CheckFinding | undefined> {
  const copied = ctx.isWatching === true ? undefined : await readCopiedBackups(ctx.vault, node, second);
  const [oldest] = copied?.lacking[0] ?? [];
  if (copied === undefined || oldest === undefined) return undefined;

  return toWarnFinding(
    'OLDER_COPIES_MISSING',
    `${node}: only the first vault has ${formatCount(copied.lackingCount, 'backup')}, beginning with ${formatSetId(node, oldest)}`,
    'The next copy to the second vault tries again. If this remains, see docs/runbooks/second-vault-behind.md.',
  );
}

async function addAwaitingCopy(
  { vault, config }: CheckContext,
  node: string,
  finding: CheckFinding,
): Promise<CheckFinding> {
  const count = config.secondVault?.retention === undefined ? 0 : await countAwaitingCopy(vault, node);
  if (count === 0) return finding;

  const awaiting = `The first vault keeps ${formatCount(count, 'expired backup')} of ${node} for the copy, of at most ${MAX_AWAITING_COPY}`;
  return { ...finding, text: `${finding.text}. ${awaiting}` };
}

/** A copy of all files is not complete if the backup's data is kept elsewhere, and nothing copies it. */
function describeNewestCopy(
  { config, isProbing }: CheckContext,
  node: string,
  url: string,
  newest: Manifest | ChainManifest | undefined,
): CheckFinding {
  if (newest === undefined) return toOkFinding(`${node} has no backup to copy to ${url} yet`);
  const left = ('components' in newest ? listData(newest) : []).filter(
    ({ kind }) => kind.copy === 'none' || (kind.copy === 'aws' && !isSecondVaultCopiedOnAws(config)),
  );
  if (left.length === 0) return toOkFinding(`${url} has a complete copy of the newest backup of ${node}`);
  const text = `${node}: ${url} has only a reference to ${describeData(left)}, not the data`;
  const remedy = 'Copy the repository or the snapshots to a second place with their own tools.';
  // This follows from the config, so only `doctor` warns.
  return isProbing ? toWarnFinding('DATA_NOT_COPIED', text, remedy) : toOkFinding(text);
}

function describeSecondVault(ctx: CheckContext, node: string, url: string, found: SecondVaultState): CheckFinding {
  const { config, clock } = ctx;
  if (found.state === 'ok') return describeNewestCopy(ctx, node, url, found.newest);
  if ('error' in found) {
    const { state, error } = found;
    // The vault of another account is closed to this one on purpose.
    if (state === 'unreachable' && isSecondVaultCopiedOnAws(config))
      return toSkippedFinding(
        'SECOND_VAULT_OUT_OF_REACH',
        `${url} is not checked: ${error.message}`,
        'Run `ledgerhold status --vault URL` in its account.',
      );
    const text = error instanceof CheckTimedOut ? `the second vault ${url}: ${error.message}` : error.message;
    const finding = {
      ...toFailFinding('SECOND_VAULT_FAULT', text, error.remedy),
      occurrence: state,
      cause: found.state === 'damaged' ? getCopyDamageCause(found.about) : getCause(error),
      kind: error.kind,
    };
    return state === 'behind' || state === 'forked' ? { ...finding, alarm: 'VAULT_BEHIND' } : finding;
  }
  const now = clock.now().getTime();
  const lagSeconds = (now - Date.parse(found.since ?? '')) / 1000;
  const text = `the second vault ${url} lacks ${formatCount(found.backups, 'backup')} of ${node}`;
  const remedy = isSecondVaultCopiedOnAws(config)
    ? 'The workflow `SecondVault` copies them every hour. If it does not catch up, its last executions say why.'
    : '`ledgerhold serve` copies them, and so does `ledgerhold serve --once`.';
  // A backup from the future must not postpone the alarm.
  if (now <= found.overdueAt && lagSeconds >= -FILE_COPY_LAG_SECONDS)
    return toWarnFinding('COPY_PENDING', text, remedy);
  return {
    ...toWarnFinding('COPY_OVERDUE', lagSeconds > 0 ? `${text}, since ${formatSeconds(lagSeconds)}` : text, remedy),
    alarm: 'SECOND_VAULT_BEHIND',
  };
}

/** Checks that no member has chain runs that the vault has lost. Only `doctor` and deliveries ask members' buckets. */
export const memberCopiesCheck: Check = {
  id: 'member-copies',
  title: 'members’ copies',
  run: async (ctx) => {
    const { vault, config, clock, signal, isProbing } = ctx;
    const readable = (await ctx.reads.readMembers()).members
      .map(({ value }) => value)
      .filter(
        (member) => member.environmentBackupTarget && member.check?.reads === true && !isMemberDisabled(config, member),
      );
    const members = readable.filter(
      ({ destination }) => destination?.kind === 'folder' || (isProbing && config.aws === undefined),
    );
    if (members.length === 0) return [];
    const openDestination = await createDestinationOpener(ctx, clock);
    const compare = async (member: Member) => {
      const error = await findRunsOnlyAtMember(vault, member, openDestination(member), signal);
      return error === undefined ? [] : [toFailFinding('MEMBER_AHEAD_OF_VAULT', error.message, error.remedy)];
    };
    const found = await mapConcurrent(members, (member) =>
      checkUnlessUnread(`the copy of ${member.member}`, () => compare(member)),
    );
    return found.flat();
  },
};
