import { appendFile, cp } from 'node:fs/promises';
import { join } from 'node:path';
import type { Command } from 'commander';
import { RESTORE_TESTS_LINE } from '#config/restore/restore-tests.ts';
import { PACKAGE_ROOT } from '#features/shared/system/package-root.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';
import { runHistory } from '../commands/chain/history.ts';
import { runDrillCommand } from '../commands/restore/drill.ts';
import { runBackupCommand } from '../commands/sets/backup.ts';
import { runBackupPlanCommand } from '../commands/sets/plan.ts';
import { runVerify } from '../commands/verify-vault.ts';
import { runChainBackupDemo } from './chain.ts';
import { demonstrateBitFlip, demonstrateWrongOrder } from './damage.ts';
import { runPastDays } from './history.ts';
import { DemoJson } from './json.ts';
import { VALIDATOR_NODE } from './network/config.ts';
import { createPasteFormat } from './pasted-command.ts';
import { formatDemoDamage, formatDemoSetup } from './render.ts';
import { runRestoreDemo } from './restore.ts';
import { type AddRow, type DemoDamage, listViolations } from './results.ts';
import { DEMO_FILES, DEMO_FOLDER, type DemoSetup, HISTORY_DAYS, startDemo } from './setup.ts';
import { assertExitCode, createPrintingStepRunner, silenceProgress } from './steps.ts';
import * as summary from './summary.ts';

export function define(command: Command, act: HandlerFactory): void {
  command.option('--pglite', 'do not use the installed PostgreSQL').action(act<DemoFlags>(runDemo));
}

export interface DemoFlags {
  readonly pglite?: boolean;
}

/** Runs the demo and stops its servers. The vault and the keys remain in `.ledgerhold/demo`. */
export async function runDemo(cli: CliContext, { pglite = false }: DemoFlags): Promise<CommandResult> {
  const { verbose = false } = cli.flags;
  const startedAt = performance.now();
  cli.note('The nodes are toys; backup, verify and restore are real. --verbose shows more.');
  const setup = await startDemo(verbose ? cli : silenceProgress(cli), pglite);
  // The rows are the progress, unless the steps print their own.
  const heldRows: string[] = [];
  const addRow = verbose ? (row: string) => void heldRows.push(row) : cli.note;
  try {
    for (const line of formatDemoSetup(setup)) setup.cli.note(line);
    const parts = await runDemoParts(setup, addRow);
    const milliseconds = performance.now() - startedAt;
    const end = summary.formatDemoEnd(milliseconds, createPasteFormat(cli, PACKAGE_ROOT, 'start'));
    return {
      exit: 0,
      code: 'DEMO_DONE',
      data: { ...parts, files: DEMO_FILES, milliseconds: Math.round(milliseconds) },
      schema: DemoJson,
      text: verbose ? ['', ...heldRows, ...end] : end,
    };
  } finally {
    await setup.stop();
  }
}

/** Resolves to the JSON of each part. */
async function runDemoParts(setup: DemoSetup, addRow: AddRow): Promise<object> {
  const { cli, dumper } = setup;
  const show = createPrintingStepRunner(cli);
  const parts = dumper === undefined ? {} : { dumper };
  cli.note('');
  cli.note(`— history: the backups of the last ${HISTORY_DAYS} days`);
  const history = await runPastDays(setup);
  addRow(summary.formatHistoryRow(history.days));
  await show('plan: the order, and the reason', 0, () => runBackupPlanCommand(cli, { node: VALIDATOR_NODE }, parts));
  const request = { node: VALIDATOR_NODE, reason: 'manual' } as const;
  const backup = await show('backup: dump the databases in that order, encrypt, sign', 0, () =>
    runBackupCommand(cli, request, parts),
  );
  addRow(summary.formatBackupRow(backup));
  const verifyFlags = { vault: DEMO_FILES.vault, publicKey: [DEMO_FILES.publicKey], all: true };
  const verify = await show('verify: every byte, only with the public key', 0, () => runVerify(cli, verifyFlags, []));
  addRow(summary.formatVerifyRow());
  const ranges = await show('history: what the validator has pruned is in its backups', 0, () =>
    runHistory(cli, { node: VALIDATOR_NODE }),
  );
  addRow(summary.formatRangesRow(ranges));
  const showDamage = async (
    label: string,
    title: string,
    damageAndVerify: (setup: DemoSetup) => Promise<DemoDamage>,
  ) => {
    cli.note('');
    cli.note(`— ${title}`);
    const damage = await damageAndVerify(setup);
    for (const line of formatDemoDamage(damage)) cli.note(`  ${line}`);
    assertExitCode(title, 1, damage.found);
    addRow(summary.formatDamageRow(label, damage));
    return { what: damage.what, violations: listViolations(damage.found) };
  };
  const flipped = await showDamage('one wrong bit', 'a copy of the vault with one wrong bit', demonstrateBitFlip);
  const reversed = await showDamage('wrong order', 'a backup taken in the wrong order', demonstrateWrongOrder);
  const drillFlags = { node: VALIDATOR_NODE, identity: DEMO_FILES.identity };
  const drill = await show('restore test: restore it in isolation', 0, () => runDrillCommand(cli, drillFlags));
  addRow(summary.formatDrillRow(drill));
  const chain = await runChainBackupDemo(setup, show, addRow);
  const restore = await runRestoreDemo(setup, show, addRow);
  await prepareForConsole(setup);
  return { history, backup: backup.data, verify: verify.data, drill: drill.data, flipped, reversed, chain, restore };
}

/** Leaves what a well-kept site has, such as a second vault. */
async function prepareForConsole({ cli }: DemoSetup): Promise<void> {
  const { cwd } = cli;
  // With the config, so that the result is recorded.
  assertExitCode('verify', 0, await runVerify(silenceProgress(cli), { all: true }, []));
  const vault = join(cwd, DEMO_FILES.vault);
  // `serve` makes the same copy, but its flush of every file would take a third of the demo's time.
  const filter = (path: string) => path !== join(vault, 'evidence');
  await cp(vault, join(cwd, DEMO_FOLDER, 'second-vault'), { recursive: true, filter });
  await appendFile(join(cwd, DEMO_FILES.config), `secondVault: { folder: ./second-vault }\n${RESTORE_TESTS_LINE}\n`);
}
