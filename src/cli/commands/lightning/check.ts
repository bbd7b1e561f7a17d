import type { Command } from 'commander';
import { compareRows } from '../../../features/lightning/commands/compare-rows.ts';
import { LIGHTNINGD_ARGUMENTS, replicaOf } from '../../../features/lightning/commands/node.ts';
import { compareSecret } from '../../../features/lightning/commands/secret.ts';
import { type LightningdConfig, readLightningdConfig } from '../../../features/lightning/plugin/lightningd-config.ts';
import { type PrecheckResult, runPrecheck } from '../../../features/lightning/plugin/precheck.ts';
import { findSettings } from '../../../features/lightning/plugin/settings.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { formatSecretStep } from '../../render/lightning/secret-steps.ts';

interface Options {
  readonly rows?: boolean;
}

export function checkVerb(command: Command, act: HandlerFactory): void {
  command
    .description('before lightningd starts: whether every change of its database will be on the replica')
    .option('--rows', 'compare every row with the newest database of the replica, which can take minutes')
    .argument(...LIGHTNINGD_ARGUMENTS)
    .action(act<Options>(check));
}

export async function check(shell: CliContext, { rows }: Options, args: readonly string[]): Promise<CommandResult> {
  const { cwd, env } = shell;
  const config = await readLightningdConfig({ args, cwd, home: env['HOME'] ?? cwd });
  const versions = await runPrecheck(config, env);
  const isInStep = versions.problems.length + versions.open.length === 0;
  const database = rows === true && isInStep ? await compareRows(await replicaOf(shell, args)) : versions;
  const secret = checkSecret(config, versions.nodeId);
  const problems = [...database.problems, ...secret.problems];
  const open = [...database.open, ...secret.open];
  const { spool } = (await findSettings(config.folder)) ?? {};
  const isGuarded = problems.length === 0;
  const later = open.map((each) => `Not checked: ${each}.`);
  return {
    exit: isGuarded ? 0 : 1,
    code: isGuarded ? 'GUARDED' : 'UNGUARDED',
    data: { folder: config.folder, problems, open },
    text: isGuarded
      ? [
          `lightningd can start: each change of its database is replicated before it counts${spool === undefined ? '' : ', or goes to the spool'}.`,
          ...later,
        ]
      : ['Do not start lightningd:', ...problems.map((problem) => `  ${problem}.`), ...later],
  };
}

function checkSecret(config: LightningdConfig, nodeId: string | undefined): PrecheckResult {
  // A new node takes any secret, or makes one.
  if (nodeId === undefined) return { problems: [], open: [] };
  const secret = compareSecret(config, nodeId);
  if (secret.kind === 'unchecked') return { problems: [], open: [secret.why] };
  const step = formatSecretStep(secret, config.folder);
  return { problems: step === undefined ? [] : [step], open: [] };
}
