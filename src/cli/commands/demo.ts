import type { Command } from 'commander';
import { defineError } from '../../core/errors.ts';
import { verifyVerb } from '../../features/verify/verify-sets.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';
import { type ChainShown, type Show, showChain } from '../demo/chain.ts';
import { type Damage, flippedBit, reversedPair } from '../demo/damage.ts';
import { VALIDATOR_NODE } from '../demo/network/config.ts';
import { type RestoreShown, showRestore } from '../demo/restore.ts';
import { DEMO_FILES, type DemoWorld, startDemoWorld } from '../demo/world.ts';
import { damageText, demoNouns, demoText, worldText } from '../render/demo.ts';
import { drillVerb } from './restore/drill.ts';
import { backup } from './sets/backup.ts';
import { plan } from './sets/plan.ts';

/** A part of the demo did not end as expected. */
export const DemoFailed = defineError('DemoFailed', 'violation');

export function define(command: Command, act: HandlerFactory): void {
  command.option('--pglite', 'do not use the installed PostgreSQL').action(act<DemoFlags>(demo));
}

export interface DemoFlags {
  readonly pglite?: boolean;
}

/** The results of all parts, and the time. */
export interface Shown {
  readonly backup: CommandResult;
  readonly verify: CommandResult;
  readonly flipped: Damage;
  readonly reversed: Damage;
  readonly drill: CommandResult;
  /** Undefined without nodes for a chain. */
  readonly chain: ChainShown | undefined;
  /** Undefined with PGlite. */
  readonly restore: RestoreShown | undefined;
  readonly milliseconds: number;
}

/** Stops everything at the end. Keeps the results in `.ledgerhold/demo`. */
export async function demo(shell: CliContext, flags: DemoFlags): Promise<CommandResult> {
  const began = performance.now();
  shell.note('Starting a toy Splice validator and the nodes of a chain …');
  const world = await startDemoWorld(shell, flags.pglite === true);
  try {
    for (const line of worldText(world)) shell.note(line);
    const parts = await showAll(world);
    const shown = { ...parts, milliseconds: performance.now() - began };
    return { exit: 0, code: 'DEMO_DONE', data: demoNouns(shown), text: demoText(shown) };
  } finally {
    await world.stop();
  }
}

async function showAll(world: DemoWorld): Promise<Omit<Shown, 'milliseconds'>> {
  const { shell, dumper } = world;
  const show = shower(shell);
  const parts = dumper === undefined ? {} : { dumper };
  await show('plan: the order, and the reason', 0, () => plan(shell, { node: VALIDATOR_NODE }, parts));
  const request = { node: VALIDATOR_NODE, reason: 'manual' } as const;
  const sealed = await show('backup: capture in that order, seal', 0, () => backup(shell, request, parts));
  const proof = { vault: DEMO_FILES.vault, publicKey: [DEMO_FILES.publicKey], all: true };
  const verified = await show('verify: every byte, only with the public key', 0, () => verifyVerb(shell, proof, []));
  const flipped = await showDamage('a copy of the vault with one wrong bit', shell, () => flippedBit(world));
  const reversed = await showDamage('a set captured in the wrong order', shell, () => reversedPair(world));
  const trial = { identity: DEMO_FILES.identity };
  const drilled = await show('drill: restore it in isolation', 0, () => drillVerb(shell, trial));
  const chain = await showChain(world, show);
  const restored = await showRestore(world, show);
  return { backup: sealed, verify: verified, flipped, reversed, drill: drilled, chain, restore: restored };
}

function shower(shell: CliContext): Show {
  return async (title, exit, verb) => {
    shell.note('');
    shell.note(`— ${title}`);
    const outcome = await verb();
    for (const line of outcome.text) shell.note(`  ${line}`);
    return expected(title, exit, outcome);
  };
}

async function showDamage(title: string, shell: CliContext, work: () => Promise<Damage>): Promise<Damage> {
  shell.note('');
  shell.note(`— ${title}`);
  const damage = await work();
  for (const line of damageText(damage)) shell.note(`  ${line}`);
  expected(title, 1, damage.found);
  return damage;
}

function expected(title: string, exit: number, outcome: CommandResult): CommandResult {
  if (outcome.exit === exit) return outcome;
  throw new DemoFailed(
    `"${title}" ended with ${outcome.code} (${outcome.exit}), not with ${exit}: ${outcome.text.join(' ')}`,
    'Run it again. If it fails again, please report it with its output.',
  );
}
