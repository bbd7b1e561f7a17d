import type { CliContext, CommandResult } from '../../cli/command.ts';
import { findImpliedReplacement, findReplacement, type Move } from '../../core/restore/backup-guard.ts';
import { sha256 } from '../../io/digest.ts';
import { readBackupGuard } from '../../vault/sets/backup-guard.ts';
import { listAddresses } from '../backup/source-addresses.ts';
import { getNode, loadConfig } from '../shared/config.ts';
import { prepareNode } from '../shared/nodes.ts';
import { openWritableVault } from '../shared/vaults.ts';
import { addGuardEntry } from './plan/guard/entries.ts';

export interface ResumeFlags {
  readonly node?: string;
  /** A person's word that the addresses in the config lead to the node's databases. */
  readonly reuseAddress?: boolean;
}

/** Lets the runs of a node go on that a restore refuses. Changes no database. */
export async function restoreResume(shell: CliContext, flags: ResumeFlags): Promise<CommandResult> {
  const loaded = await loadConfig(shell);
  const config = getNode(loaded.config, flags.node);
  const node = config.name;
  const vault = await openWritableVault(loaded.config.vault, loaded.path);
  const guard = await readBackupGuard(vault, node);
  const implied = [...guard.implied, ...guard.doubted];
  const hasMoves = guard.moves.length + implied.length > 0;
  const addresses = !hasMoves ? [] : listAddresses(loaded.config, await prepareNode(loaded, config));
  const replaced = [...addresses].flatMap(([component, at]): Move[] => {
    const move = findImpliedReplacement(implied, component, at) ?? findReplacement(guard, component, at);
    return move === undefined ? [] : [{ component, at, replaces: [move.at] }];
  });
  const reused = flags.reuseAddress === true ? replaced : [];
  const refused = flags.reuseAddress === true ? [] : replaced;
  const { unfinished } = guard;
  const context = { shell, loaded, vault };
  if (unfinished !== undefined) await addGuardEntry(context, { node, act: 'ended', plan: unfinished.plan });
  // No plan has made this move, so no undo takes it back.
  if (reused.length > 0) await addGuardEntry(context, { node, act: 'moved', plan: NO_PLAN, sources: reused });
  const text = [
    ...(unfinished === undefined
      ? []
      : [`The restore that began at ${unfinished.at} has ended for ${node}, unchecked.`]),
    ...reused.map(({ component, at }) => `${component} is at ${at} again.`),
    ...refused.map(
      ({ component, at, replaces }) => `${component}: the config names ${at}, but it is at ${replaces[0]}.`,
    ),
    refused.length === 0
      ? `No restore refuses the backups of ${node}.`
      : 'The config names a replaced database. Correct it, or add --reuse-address if it leads to the node’s databases.',
  ];
  const toJson = ({ component, at }: Move) => ({ component, at });
  const nouns = { node, ended: unfinished?.at ?? null, reused: reused.map(toJson), replaced: refused.map(toJson) };
  return refused.length === 0
    ? { exit: 0, code: 'RESUMED', data: nouns, text }
    : { exit: 5, code: 'STILL_REFUSED', data: nouns, text };
}

const NO_PLAN = sha256(new Uint8Array());
