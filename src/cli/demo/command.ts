import type { Command } from 'commander';
import { defineError } from '../../core/errors.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';
import { runDrillCommand } from '../commands/restore/drill.ts';
import { runBackupCommand } from '../commands/sets/backup.ts';
import { runBackupPlanCommand } from '../commands/sets/plan.ts';
import { runVerify } from '../commands/verify-vault.ts';
import { runChainBackupDemo } from './chain.ts';
import { backUpInWrongOrderAndVerify, flipBitInVaultCopyAndVerify } from './damage.ts';
import { DemoJson, toDemoJson } from './json.ts';
import { VALIDATOR_NODE } from './network/config.ts';
import { formatDamageAndViolations, formatDemoSetup, formatDemoSummary } from './render.ts';
import { runDamageAndRestoreDemo } from './restore.ts';
import type { Damage, DemoResults, RunStep } from './results.ts';
import { DEMO_FILES, type DemoSetup, startDemo } from './setup.ts';

/** A part of the demo did not end as expected. */
export const DemoFailed = defineError('DemoFailed', 'violation');

export function define(command: Command, act: HandlerFactory): void {
  command.option('--pglite', 'do not use the installed PostgreSQL').action(act<DemoFlags>(runDemo));
}

export interface DemoFlags {
  readonly pglite?: boolean;
}

/** Runs the demo and stops its servers. The vault and the keys remain in `.ledgerhold/demo`. */
export async function runDemo(cli: CliContext, flags: DemoFlags): Promise<CommandResult> {
  const startedAt = performance.now();
  cli.note('Starting a toy Splice validator and the nodes of a chain …');
  const setup = await startDemo(cli, flags.pglite === true);
  try {
    for (const line of formatDemoSetup(setup)) cli.note(line);
    const parts = await runDemoParts(setup);
    const results = { ...parts, milliseconds: performance.now() - startedAt };
    return {
      exit: 0,
      code: 'DEMO_DONE',
      data: toDemoJson(results),
      schema: DemoJson,
      text: formatDemoSummary(results),
    };
  } finally {
    await setup.stop();
  }
}

async function runDemoParts(setup: DemoSetup): Promise<Omit<DemoResults, 'milliseconds'>> {
  const { cli, dumper } = setup;
  const show = createPrintingStepRunner(cli);
  const parts = dumper === undefined ? {} : { dumper };
  await show('plan: the order, and the reason', 0, () => runBackupPlanCommand(cli, { node: VALIDATOR_NODE }, parts));
  const request = { node: VALIDATOR_NODE, reason: 'manual' } as const;
  const sealed = await show('backup: capture in that order, seal', 0, () => runBackupCommand(cli, request, parts));
  const verifyFlags = { vault: DEMO_FILES.vault, publicKey: [DEMO_FILES.publicKey], all: true };
  const verified = await show('verify: every byte, only with the public key', 0, () => runVerify(cli, verifyFlags, []));
  const flipped = await runDamageStepExpectingFailure('a copy of the vault with one wrong bit', cli, () =>
    flipBitInVaultCopyAndVerify(setup),
  );
  const reversed = await runDamageStepExpectingFailure('a set captured in the wrong order', cli, () =>
    backUpInWrongOrderAndVerify(setup),
  );
  const drillFlags = { identity: DEMO_FILES.identity };
  const drilled = await show('drill: restore it in isolation', 0, () => runDrillCommand(cli, drillFlags));
  const chain = await runChainBackupDemo(setup, show);
  const restored = await runDamageAndRestoreDemo(setup, show);
  return { backup: sealed, verify: verified, flipped, reversed, drill: drilled, chain, restore: restored };
}

function createPrintingStepRunner(cli: CliContext): RunStep {
  let hasShownVerify = false;
  /** Later verifications would repeat the first, and `restore apply` repeats the steps of its plan. */
  const shorten = (title: string, text: readonly string[]) => {
    if (title.startsWith('restore plan')) return text.slice(0, text.indexOf(''));
    if (!title.startsWith('verify')) return text;
    const shown = hasShownVerify ? text.slice(-1) : text;
    hasShownVerify = true;
    return shown;
  };
  return async (title, exit, command) => {
    cli.note('');
    cli.note(`— ${title}`);
    const result = await command();
    for (const line of shorten(title, result.text)) cli.note(`  ${line}`);
    return assertExitCode(title, exit, result);
  };
}

async function runDamageStepExpectingFailure(
  title: string,
  cli: CliContext,
  damageAndVerify: () => Promise<Damage>,
): Promise<Damage> {
  cli.note('');
  cli.note(`— ${title}`);
  const damage = await damageAndVerify();
  for (const line of formatDamageAndViolations(damage)) cli.note(`  ${line}`);
  assertExitCode(title, 1, damage.found);
  return damage;
}

function assertExitCode(title: string, expectedExitCode: number, result: CommandResult): CommandResult {
  if (result.exit === expectedExitCode) return result;
  throw new DemoFailed(
    `"${title}" exited with ${result.exit} (${result.code}), not with ${expectedExitCode}: ${result.text.join(' ')}`,
    'Run it again. If it fails again, please report it with its output.',
  );
}
