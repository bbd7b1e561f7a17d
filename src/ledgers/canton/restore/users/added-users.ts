import type { AnyNode } from '#config/nodes.ts';
import { LedgerholdError } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import type { ByteFilter } from '#core/ports.ts';
import { findComponentRestorePoint, type RestorePlan } from '#core/restore/plan.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import type { BaseContext, Context } from '#features/shared/context.ts';
import { openDecryption } from '#features/shared/decryption.ts';
import {
  findMissingResources,
  formatMissingCreatableResources,
  formatMissingResources,
} from '#protocols/canton/canton-users/compare.ts';
import { parseUsersDocument, type UsersDocument } from '#protocols/canton/canton-users/document.ts';
import { readReceipts } from '#vault/logs/manifests.ts';
import { readSetRecoveryPoint } from '#vault/sets/recovery-point.ts';
import { openDecodedArtifactStream } from '#vault/transfer/artifact.ts';
import {
  findFirstRestoreTimeAfterCapture,
  findLastUnexpiredCaptureUpToTime,
  listParticipantCaptures,
  type ParticipantState,
  readCapturedParticipantId,
} from './captures.ts';

/**
 * Describes the users that each participant will be missing after the planned restore: those in its newest capture but
 * not in the last capture before the set. Returns no lines for a participant whose users are not captured.
 */
export async function describeUsersAddedSinceSet(
  ctx: Context,
  { node, seq, components }: Pick<RestorePlan, 'node' | 'seq' | 'components'>,
  vault: Vault,
  identity: string | undefined,
): Promise<string[]> {
  const nodes = ctx.config.nodes.filter(({ protocol }) => protocol === 'canton-users');
  if (nodes.length === 0) return [];
  const lines: string[] = [];
  try {
    for (const state of await listParticipantCaptures(vault, node, seq)) {
      if (!components.some(({ component }) => component === state.component)) continue;
      const until = (await findFirstRestoreTimeAfterCapture(vault, node, state)) ?? ctx.clock.now().toISOString();
      // The backup may only supply the settings for an earlier point in time.
      const point = findComponentRestorePoint({ components }, state.component) ?? state.at;
      const at = new Date(Math.min(Date.parse(point), Date.parse(state.at))).toISOString();
      const captures = await findCapturesToCompare(vault, nodes, { ...state, at }, until, (line) => lines.push(line));
      if (captures !== undefined) lines.push(...(await describeAddedUsers(ctx, captures, vault, identity)));
    }
    return lines;
  } catch (error) {
    // Report an expected error as text instead of failing the plan: a restore does not need the list of added users.
    if (!(error instanceof LedgerholdError)) throw error;
    return [`It is not known which users were added since the backup: ${error.message}`];
  }
}

interface Captures {
  readonly newest: Manifest;
  /** The last capture before the set. */
  readonly before: Manifest | undefined;
}

async function findCapturesToCompare(
  vault: Vault,
  nodes: readonly AnyNode[],
  { identity, at }: ParticipantState,
  latestCaptureTime: string,
  warn: (message: string) => void,
): Promise<Captures | undefined> {
  for (const { name } of nodes) {
    const newest = await findLastUnexpiredCaptureUpToTime(vault, name, latestCaptureTime, warn);
    if (newest === undefined || (await readCapturedParticipantId(vault, newest)) !== identity) continue;
    return { newest, before: await findLastUnexpiredCaptureUpToTime(vault, name, at) };
  }
  return undefined;
}

async function describeAddedUsers(
  ctx: BaseContext,
  { newest, before }: Captures,
  vault: Vault,
  identity: string | undefined,
): Promise<string[]> {
  const set = formatSetId(newest.node, newest.seq);
  const argv = ['restore', 'users', '--node', newest.node, '--set', set];
  const command = ctx.formatCommand(argv, { ...(identity !== undefined && { identity }) });
  const run = `Run \`${command}\` when the participant runs`;
  const fallback = `${run}: it creates the users and rights that were added since.`;
  if (before === undefined) return [fallback];
  if (before.seq === newest.seq) {
    const last = `${await readSetRecoveryPoint(vault, newest)} (${set})`;
    return [`It is not known which users were added since the backup: they were last backed up before it, at ${last}.`];
  }
  try {
    const decrypt = await openDecryption(ctx, identity);
    const then = await readCapturedUsers(vault, before, decrypt);
    const now = await readCapturedUsers(vault, newest, decrypt);
    const missing = findMissingResources(then, now);
    const lines = [...formatMissingCreatableResources(missing), ...formatMissingResources(missing)];
    const between = `between ${then.at} and their last backup, ${now.at}`;
    if (lines.length === 0) return [`No users, rights, parties or packages were added ${between}.`];
    const more = lines.length - MAX_LISTED;
    return [
      `${run}. It creates the users, rights and parties that were added ${between}, and names the rest: ${lines.length}`,
      ...lines.slice(0, MAX_LISTED).map((line) => `added since: ${line}`),
      ...(more > 0 ? [`and ${more} more, which the same command lists with --dry-run`] : []),
    ];
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return [`${fallback} They cannot be listed now: ${error.message}`];
  }
}

/** The most added users that a plan lists by name, so that it stays short enough to read. */
const MAX_LISTED = 50;

async function readCapturedUsers(
  vault: Vault,
  { components: [captured] }: Manifest,
  decrypt: ByteFilter | undefined,
): Promise<UsersDocument> {
  const { end } = await readReceipts(vault, { start: captured?.start.key ?? '', end: captured?.end.key ?? '' });
  const [artifact] = end?.value.artifacts ?? [];
  if (artifact === undefined) throw new TypeError('a sealed backup has an artifact');
  return parseUsersDocument(Buffer.concat(await Array.fromAsync(openDecodedArtifactStream(vault, artifact, decrypt))));
}
