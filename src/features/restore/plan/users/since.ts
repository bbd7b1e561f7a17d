import type { CliContext } from '../../../../cli/command.ts';
import type { AnyNode } from '../../../../config/nodes.ts';
import { LedgerholdError } from '../../../../core/errors.ts';
import { formatSetId } from '../../../../core/names.ts';
import type { ByteFilter } from '../../../../core/ports.ts';
import type { RestorePlan } from '../../../../core/restore/plan.ts';
import type { Manifest } from '../../../../core/sets/manifest.ts';
import type { Vault } from '../../../../core/vault.ts';
import {
  findMissingResources,
  formatCreatableLines,
  formatManualLines,
} from '../../../../protocols/canton-users/compare.ts';
import { parseUsersDocument, type UsersDocument } from '../../../../protocols/canton-users/document.ts';
import { openArtifact } from '../../../../vault/artifact.ts';
import { readReceipts } from '../../../../vault/manifests.ts';
import type { LoadedConfig } from '../../../shared/config.ts';
import { ownCommand } from '../../../shared/own-command.ts';
import { decryptionMeant } from '../../../shared/trust.ts';
import { lastCapture, ownerOf, type ParticipantState, participantsIn, restoredSince } from './captures.ts';

/**
 * Whom each participant will lack after the planned restore: those in its newest capture, less those in the last one before
 * the set. One line each; no line if its users are not captured.
 */
export async function usersSince(
  shell: CliContext,
  plan: PlannedSet,
  { config }: LoadedConfig,
  vault: Vault,
  identity: string | undefined,
): Promise<string[]> {
  const nodes = config.nodes.filter(({ protocol }) => protocol === 'canton-users');
  try {
    return nodes.length === 0 ? [] : await linesFor(shell, plan, nodes, vault, identity);
  } catch (error) {
    // The databases can be restored without them.
    if (!(error instanceof LedgerholdError)) throw error;
    return [`Nobody knows which users were added since the set: ${error.message}`];
  }
}

type PlannedSet = Pick<RestorePlan, 'node' | 'seq' | 'components'>;

async function linesFor(
  shell: CliContext,
  { node, seq, components }: PlannedSet,
  nodes: readonly AnyNode[],
  vault: Vault,
  identity: string | undefined,
): Promise<string[]> {
  const lines: string[] = [];
  for (const state of await participantsIn(vault, node, seq)) {
    if (!components.some(({ component }) => component === state.component)) continue;
    const until = (await restoredSince(vault, node, state)) ?? shell.clock.now().toISOString();
    const captures = await capturesOf(vault, nodes, state, until);
    if (captures === undefined) continue;
    const { newest } = captures;
    const words = ['restore', 'users', '--node', newest.node, '--set', formatSetId(newest.node, newest.seq)];
    const command = ownCommand(shell, words, { ...(identity !== undefined && { identity }) });
    lines.push(...(await linesSince(captures, command, vault, () => decryptionMeant(shell, identity))));
  }
  return lines;
}

interface Captures {
  readonly newest: Manifest;
  /** The last one before the set. */
  readonly before: Manifest | undefined;
}

async function capturesOf(
  vault: Vault,
  nodes: readonly AnyNode[],
  { identity, at }: ParticipantState,
  until: string,
): Promise<Captures | undefined> {
  for (const { name } of nodes) {
    const newest = await lastCapture(vault, name, until);
    if (newest === undefined || (await ownerOf(vault, newest)) !== identity) continue;
    return { newest, before: await lastCapture(vault, name, at) };
  }
  return undefined;
}

async function linesSince(
  { newest, before }: Captures,
  command: string,
  vault: Vault,
  decryption: () => Promise<ByteFilter | undefined>,
): Promise<string[]> {
  const run = `Run \`${command}\` when the participant runs`;
  const inDoubt = `${run}: it creates the users and rights that were added since.`;
  if (before === undefined) return [inDoubt];
  if (before.seq === newest.seq) {
    const last = `${newest.sealedAt} (${formatSetId(newest.node, newest.seq)})`;
    return [`Nobody knows which users were added since the set: they were last captured before it, at ${last}.`];
  }
  try {
    const decrypt = await decryption();
    const then = await usersOf(vault, before, decrypt);
    const now = await usersOf(vault, newest, decrypt);
    const missing = findMissingResources(then, now);
    const lines = [...formatCreatableLines(missing), ...formatManualLines(missing)];
    const between = `between ${then.at} and the last capture, ${now.at}`;
    if (lines.length === 0) return [`No users, rights, parties or packages were added ${between}.`];
    const more = lines.length - SHOWN;
    return [
      `${run}. It creates the users, rights and parties that were added ${between}, and names the rest: ${lines.length}`,
      ...lines.slice(0, SHOWN).map((line) => `added since: ${line}`),
      ...(more > 0 ? [`and ${more} more, which the same command lists with --dry-run`] : []),
    ];
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return [`${inDoubt} They cannot be listed now: ${error.message}`];
  }
}

/** A plan is for people. */
const SHOWN = 50;

async function usersOf(
  vault: Vault,
  { components: [captured] }: Manifest,
  decrypt: ByteFilter | undefined,
): Promise<UsersDocument> {
  const { end } = await readReceipts(vault, { start: captured?.start.key ?? '', end: captured?.end.key ?? '' });
  const [artifact] = end?.value.artifacts ?? [];
  if (artifact === undefined) throw new TypeError('a sealed set has an artifact');
  return parseUsersDocument(Buffer.concat(await Array.fromAsync(openArtifact(vault, artifact, decrypt))));
}
