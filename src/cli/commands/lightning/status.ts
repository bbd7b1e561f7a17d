import type { Command } from 'commander';
import { formatBytes } from '../../../core/format-bytes.ts';
import { faultIn } from '../../../features/lightning/commands/faults.ts';
import { LIGHTNINGD_ARGUMENTS, replicaOf } from '../../../features/lightning/commands/node.ts';
import type { ReplicaStatus, VaultCheck } from '../../../features/lightning/ports.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';

export function statusVerb(command: Command, act: HandlerFactory): void {
  command
    .description('how far the replica is, how long a change takes, and whether a restore would work')
    .argument(...LIGHTNINGD_ARGUMENTS)
    .action(act((shell, _, args) => status(shell, args)));
}

/** Rejects with `TargetAway` if the replica does not answer. */
async function status(shell: CliContext, args: readonly string[]): Promise<CommandResult> {
  const { connect } = await replicaOf(shell, args);
  const replica = await connect();
  try {
    return statusOf(await replica.status());
  } finally {
    await replica.close();
  }
}

export function statusOf(found: ReplicaStatus): CommandResult {
  const { version, connected } = found;
  const nouns = { ...found, version: version ?? null };
  const text = [...linesOf(found)];
  const fault = faultIn(found);
  if (fault !== undefined) {
    const { code, what, remedy } = fault;
    return { exit: 1, code, data: nouns, text: [`ALARM: ${what}`, `  → ${remedy}`, ...text] };
  }
  if (version === undefined) return { exit: 3, code: 'NOTHING_YET', data: nouns, text };
  return connected
    ? { exit: 0, code: 'IN_STEP', data: nouns, text }
    : { exit: 4, code: 'NODE_AWAY', data: nouns, text };
}

function* vaultLines({ url, checkedAt, damage }: VaultCheck): Generator<string> {
  yield `  vault          ${url}, last read again ${checkedAt}`;
  if (damage?.mendedAt !== undefined)
    yield `  last damage    ${damage.entries.join('; ')}. Everything was shipped again ${damage.mendedAt}. Find out who can write to the vault.`;
}

function describeLag({ connected, newerVersion }: ReplicaStatus): string {
  if (newerVersion !== undefined) return `the replica lacks the changes up to version ${newerVersion}`;
  return connected
    ? 'none: the node waits for each change'
    : 'unknown: the node is not connected. It is stopped, waits, or runs without the plugin';
}

function* linesOf(found: ReplicaStatus): Generator<string> {
  const { node, version, changedAt, perWrite, logSize, snapshotSize, compactedAt, verifiedAt, vault } = found;
  yield version === undefined ? `${node}: the replica has no change yet` : `${node}: version ${version}`;
  yield `  lag            ${describeLag(found)}`;
  yield `  last change    ${changedAt ?? 'none yet'}`;
  if (perWrite !== undefined)
    yield `  per change     ${milliseconds(perWrite.p50)} (p50), ${milliseconds(perWrite.p99)} (p99)`;
  yield `  log            ${formatBytes(logSize)}, and a snapshot of ${formatBytes(snapshotSize)}`;
  yield `  last snapshot  ${compactedAt ?? 'none yet'}`;
  yield `  last rebuild   ${verifiedAt === undefined ? 'none yet' : `${verifiedAt}, whole`}`;
  if (vault !== undefined) yield* vaultLines(vault);
}

const milliseconds = (value: number): string => `${value.toFixed(2)} ms`;
