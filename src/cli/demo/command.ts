import type { Command } from 'commander';
import { defineError } from '../../core/errors.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';
import { drillVerb } from '../commands/restore/drill.ts';
import { backup } from '../commands/sets/backup.ts';
import { plan } from '../commands/sets/plan.ts';
import { verifyVerb } from '../commands/verify-sets.ts';
import { showChain } from './chain.ts';
import { flippedBit, reversedPair } from './damage.ts';
import { DemoJson, demoNouns } from './json.ts';
import { VALIDATOR_NODE } from './network/config.ts';
import { damageText, demoText, worldText } from './render.ts';
import { showRestore } from './restore.ts';
import type { Damage, Show, Shown } from './results.ts';
import { DEMO_FILES, type DemoWorld, startDemoWorld } from './world.ts';

/** A part of the demo did not end as expected. */
export const DemoFailed = defineError('DemoFailed', 'violation');

export function define(command: Command, act: HandlerFactory): void {
  command.option('--pglite', 'do not use the installed PostgreSQL').action(act<DemoFlags>(demo));
}

export interface DemoFlags {
  readonly pglite?: boolean;
}

/** Runs the demo and stops its servers. The vault and the keys remain in `.ledgerhold/demo`. */
export async function demo(cli: CliContext, flags: DemoFlags): Promise<CommandResult> {
  const began = performance.now();
  cli.note('Starting a toy Splice validator and the nodes of a chain …');
  const world = await startDemoWorld(cli, flags.pglite === true);
  try {
    for (const line of worldText(world)) cli.note(line);
    const parts = await showAll(world);
    const shown = { ...parts, milliseconds: performance.now() - began };
    return { exit: 0, code: 'DEMO_DONE', data: demoNouns(shown), schema: DemoJson, text: demoText(shown) };
  } finally {
    await world.stop();
  }
}

async function showAll(world: DemoWorld): Promise<Omit<Shown, 'milliseconds'>> {
  const { cli, dumper } = world;
  const show = shower(cli);
  const parts = dumper === undefined ? {} : { dumper };
  await show('plan: the order, and the reason', 0, () => plan(cli, { node: VALIDATOR_NODE }, parts));
  const request = { node: VALIDATOR_NODE, reason: 'manual' } as const;
  const sealed = await show('backup: capture in that order, seal', 0, () => backup(cli, request, parts));
  const proof = { vault: DEMO_FILES.vault, publicKey: [DEMO_FILES.publicKey], all: true };
  const verified = await show('verify: every byte, only with the public key', 0, () => verifyVerb(cli, proof, []));
  const flipped = await showDamage('a copy of the vault with one wrong bit', cli, () => flippedBit(world));
  const reversed = await showDamage('a set captured in the wrong order', cli, () => reversedPair(world));
  const trial = { identity: DEMO_FILES.identity };
  const drilled = await show('drill: restore it in isolation', 0, () => drillVerb(cli, trial));
  const chain = await showChain(world, show);
  const restored = await showRestore(world, show);
  return { backup: sealed, verify: verified, flipped, reversed, drill: drilled, chain, restore: restored };
}

function shower(cli: CliContext): Show {
  return async (title, exit, command) => {
    cli.note('');
    cli.note(`— ${title}`);
    const outcome = await command();
    for (const line of outcome.text) cli.note(`  ${line}`);
    return expected(title, exit, outcome);
  };
}

async function showDamage(title: string, cli: CliContext, work: () => Promise<Damage>): Promise<Damage> {
  cli.note('');
  cli.note(`— ${title}`);
  const damage = await work();
  for (const line of damageText(damage)) cli.note(`  ${line}`);
  expected(title, 1, damage.found);
  return damage;
}

function expected(title: string, exit: number, outcome: CommandResult): CommandResult {
  if (outcome.exit === exit) return outcome;
  throw new DemoFailed(
    `"${title}" exited with ${outcome.exit} (${outcome.code}), not with ${exit}: ${outcome.text.join(' ')}`,
    'Run it again. If it fails again, please report it with its output.',
  );
}
