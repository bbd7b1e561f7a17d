import { isSecondVaultCopiedOnAws, runsOnAws } from '#config/from-aws.ts';
import type { SetNode } from '#config/nodes.ts';
import { LedgerholdError } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import { findKeysMissingFromSet } from '#core/rotation/compare.ts';
import { describeForgottenKeyChanges } from '#core/rotation/inventory.ts';
import { addSeenKeysToFacts } from '#core/rotation/seen-keys.ts';
import type { Vault } from '#core/vault.ts';
import type { Context } from '#features/shared/context.ts';
import { withRecording } from '#features/shared/evidence/recording.ts';
import { withBackgroundRateLimit } from '#features/shared/transfer/background-rate.ts';
import { openJanitor, openVault, openWritableVault } from '#features/shared/vaults.ts';
import { getProtocol } from '#protocols/registry.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { readManifest, type StoredManifest } from '#vault/logs/manifests.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { readSeenKeysIfTrusted } from '#vault/rotation/seen-keys.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import type { Blocker } from './blocker.ts';
import {
  checkRdsSnapshots,
  checkVolumeSnapshotsExist,
  listBlockersForKeysOnlyInVolumes,
  listUncopiedSnapshotBlockers,
} from './check-snapshots.ts';
import type { CurrentKeys } from './current-keys.ts';

export interface RotationCheck {
  readonly set: StoredManifest;
  /** The URLs of the vaults in which every byte of the set was verified. */
  readonly verifiedIn: readonly string[];
  /** Empty if the old key may be revoked. */
  readonly blockers: readonly Blocker[];
}

/**
 * Copies a set to the second vault, verifies it in each vault, and compares its keys with the node's current ones.
 * A snapshot counts as having the keys that were recorded just before it was taken.
 */
export async function secureRotationSet(
  ctx: Context,
  node: SetNode,
  set: StoredManifest,
  current: CurrentKeys,
): Promise<RotationCheck> {
  const vault = await ctx.openVault();
  const blockers = [
    ...listMissingKeyBlockers(set, current, await readSetFactsWithRdsKeys(ctx, set, current)),
    ...[...current.keys].flatMap(([component, inventory]): Blocker[] => {
      const forgotten = describeForgottenKeyChanges(`${node.name}/${component}`, inventory);
      return forgotten === undefined ? [] : [{ kind: 'violation', ...forgotten }];
    }),
    ...(await checkRdsSnapshots(vault, node, set)),
    ...(await checkVolumeSnapshotsExist(ctx, set)),
  ];
  const second = await openUpdatedSecondVault(ctx, node, vault);
  const problem = await verifySetBytes(ctx, vault, set);
  const verifiedIn = problem === undefined ? [vault.url] : [];
  if (problem !== undefined) blockers.push(problem);
  if (second !== undefined) {
    const problems = await verifySetInSecondVault(ctx, second, set);
    if (problems.length === 0) verifiedIn.push(second.vault.url);
    blockers.push(...problems);
  }
  return { set, verifiedIn, blockers };
}

async function verifySetInSecondVault(
  ctx: Context,
  { vault, failure }: SecondVault,
  set: StoredManifest,
): Promise<Blocker[]> {
  const problem = await verifySetBytes(ctx, vault, set);
  if (problem !== undefined) return [{ ...problem, ...failure }];
  return [
    ...(await listUncopiedSnapshotBlockers(vault, set, ctx.config)),
    ...listBlockersForKeysOnlyInVolumes(vault, set),
  ];
}

/** Reads the set's facts, and adds the keys that were recorded for its components in RDS. */
async function readSetFactsWithRdsKeys(ctx: Context, { value }: StoredManifest, { inRds }: CurrentKeys) {
  // Only backups made for a key rotation (`pre-revoke`) have a record of which keys the RDS databases held.
  if (inRds.length === 0 || value.reason !== 'pre-revoke') return value.facts;
  const vault = await ctx.openVault();
  const trust = await resolveTrustedKeys(vault, await ctx.readTrustedKeys());
  const seen = await readSeenKeysIfTrusted(vault, trust, value);
  return addSeenKeysToFacts(value.facts, seen?.keys ?? {});
}

function listMissingKeyBlockers(
  { value }: StoredManifest,
  current: CurrentKeys,
  facts: Readonly<Record<string, string>>,
): Blocker[] {
  const { node, seq, slot } = value;
  const set = formatSetId(node, seq);
  const formatRotationBeginCommand = (fingerprint: string) =>
    `\`ledgerhold rotation begin --node ${node} --key ${fingerprint}\``;
  if (current.keys.size + current.unread.length === 0) {
    return [
      {
        kind: 'unknown',
        what: `no database of ${node} shows keys of Canton`,
        remedy: 'Name the node that has the key.',
      },
    ];
  }
  const { lacking, unread } = findKeysMissingFromSet(current.keys, facts);
  return [
    ...current.unread.map(({ component, why, remedy }): Blocker => {
      const what = `it is not known whether ${set} has the keys of ${component}: ${why}`;
      // Fallback advice: a snapshot contains every key that was created before the snapshot began.
      const otherwise = `If that is not possible: ${set} has every key that \`keys.secret.list()\` showed in the node’s console before ${slot}.`;
      return {
        kind: 'unknown',
        what,
        remedy: `${remedy} Then run ${formatRotationBeginCommand('NEW_KEY')}. ${otherwise}`,
      };
    }),
    ...lacking.map(({ component, key }): Blocker => {
      return {
        kind: 'violation',
        what: `${set} does not have the key ${key} of ${component}`,
        remedy: `Run ${formatRotationBeginCommand(key)}.`,
      };
    }),
    ...unread.map((component): Blocker => {
      return {
        kind: 'unknown',
        what: `${set} does not say which keys ${component} has`,
        remedy: `Run ${formatRotationBeginCommand('NEW_KEY')}.`,
      };
    }),
  ];
}

interface SecondVault {
  readonly vault: Vault;
  /** Set if copying the set to the second vault failed: what the user can do about that. */
  readonly failure?: Pick<Blocker, 'remedy'>;
}

/** Opens the second vault, and copies what is missing there. On AWS a workflow does the copying. */
async function openUpdatedSecondVault(ctx: Context, node: SetNode, vault: Vault): Promise<SecondVault | undefined> {
  const { secondVault: location } = ctx.config;
  if (location === undefined) return undefined;
  if (runsOnAws(ctx.config, node) && isSecondVaultCopiedOnAws(ctx.config)) {
    const remedy = 'It gets the backup within an hour. Then run `ledgerhold rotation status`.';
    return { vault: await openVault(location, ctx), failure: { remedy } };
  }
  const second = await openVault(location, ctx);
  try {
    const janitor = location.folder === undefined ? undefined : await openJanitor(location, ctx);
    const source = withBackgroundRateLimit(ctx, vault, ctx.signal);
    await copyMissingVaultObjects(source, await openWritableVault(location, ctx), { signal: ctx.signal, janitor });
    return { vault: second };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return {
      vault: second,
      failure: { remedy: `${error.message}. ${error.remedy} Then run \`ledgerhold rotation status\`.` },
    };
  }
}

/** Reads every byte of the set. Undefined if the set is valid. */
async function verifySetBytes(
  ctx: Context,
  vault: Vault,
  { value, sha256 }: StoredManifest,
): Promise<Blocker | undefined> {
  const set = formatSetId(value.node, value.seq);
  const remedy = `Run \`ledgerhold verify ${set} --vault ${vault.url}\`, and follow what it says.`;
  try {
    if ((await readManifest(vault, value.node, value.seq))?.sha256 !== sha256) {
      return { kind: 'external', what: `${vault.url} does not have ${set}`, remedy: 'Copy it there.' };
    }
    const publicKeys = await ctx.readTrustedKeys();
    const report = await withRecording(ctx, 'verify', ({ watchVault }) =>
      verifyVault({
        vault: watchVault?.(vault) ?? vault,
        publicKeys,
        lookupProtocol: getProtocol,
        sets: [set],
        depth: 'bytes',
        signal: ctx.signal,
      }),
    );
    if (report.status === 'proven') return undefined;
    const [worst] = [...report.findings, ...report.sets.flatMap(({ findings }) => findings)].filter(
      ({ level }) => level !== 'note',
    );
    const why = worst === undefined ? '' : `: ${worst.text}`;
    return {
      kind: report.status === 'violated' ? 'violation' : 'unknown',
      what: `${set} is not verified in ${vault.url}${why}`,
      remedy,
    };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return {
      kind: error.kind,
      what: `${set} cannot be read in ${vault.url}: ${error.message}`,
      remedy: error.remedy,
    };
  }
}
