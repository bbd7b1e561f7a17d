import { type Command, Option } from 'commander';
import { runsOnAws } from '../../../config/from-aws.ts';
import type { AnyNode, SetNode } from '../../../config/nodes.ts';
import { isChainNode, isSetNode } from '../../../config/order.ts';
import { getPayloadNode } from '../../../config/payloads.ts';
import { toSlot } from '../../../core/schedule.ts';
import { Reason } from '../../../core/sets/manifest.ts';
import { backupOnAws } from '../../../features/backup/backup-on-aws.ts';
import { outcomeOf } from '../../../features/backup/backup-outcome.ts';
import { chainBackup } from '../../../features/backup/chain/backup.ts';
import { executionsOf } from '../../../features/backup/deployment.ts';
import { haltOf } from '../../../features/backup/halts.ts';
import {
  type BackupRequest,
  type BackupResult,
  type BackupWorld,
  runBackup,
} from '../../../features/backup/run-backup.ts';
import { refuseSnapshots } from '../../../features/backup/snapshot-sources.ts';
import { warningsOf } from '../../../features/backup/warnings.ts';
import { getNode, type LoadedConfig, loadConfig } from '../../../features/shared/config.ts';
import { createNodePorts } from '../../../features/shared/ledger-ports.ts';
import { parseSlot, prepareNode } from '../../../features/shared/nodes.ts';
import type { Reduced } from '../../../protocols/ledger.ts';
import { getSetLedger } from '../../../protocols/registry.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { captureProgress } from '../../render/sets/capture-progress.ts';

interface Options {
  readonly node?: string;
  readonly slot?: string;
  readonly reason: Reason;
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .option('--node <name>', 'where the config has several')
    .option('--slot <time>', 'the scheduled time of the run, or an id; default: now')
    .addOption(
      new Option(
        '--reason <reason>',
        'recorded with the set; retention never removes it, except for manual and schedule',
      )
        .choices(Reason.options)
        .default('manual'),
    )
    .action(act<Options>((shell, options) => backup(shell, options)));
}

/** `parts`: replacements for the demo, and for `import`. */
export async function backup(
  shell: CliContext,
  options: Options,
  parts: Pick<BackupWorld, 'dumper'> = {},
): Promise<CommandResult> {
  const { clock } = shell;
  const loaded = await loadConfig(shell);
  const slot = options.slot === undefined ? toSlot(clock.now()) : parseSlot(options.slot, loaded.config.timeZone);
  const node = getNode(loaded.config, options.node);
  const request = { slot, reason: options.reason };
  if (isChainNode(node)) {
    const exported = await chainBackup(shell, loaded, node, request);
    const payloads = getPayloadNode(node);
    return payloads === undefined
      ? exported
      : withPayloads(exported, await captureSet(shell, loaded, payloads, request, parts));
  }
  if (runsOnAws(loaded.config, node)) {
    const executions = await executionsOf(loaded.config, node.name);
    const result = await backupOnAws(shell, loaded, node, request, executions);
    const { data: nouns, ...outcome } = outcomeOf(result, [
      ...untoldIn(node, result),
      ...warnOfRisks(shell, node, result),
    ]);
    return { ...outcome, data: { ...nouns, execution: result.execution } };
  }
  return captureSet(shell, loaded, node, request, parts);
}

/** The result of the chain, together with that of its payloads. */
const withPayloads = (chain: CommandResult, payloads: CommandResult): CommandResult => ({
  exit: payloads.exit,
  code: chain.code === 'ALREADY_SEALED' || payloads.exit !== 0 ? payloads.code : chain.code,
  data: { ...chain.data, payloads: payloads.data },
  text: [...chain.text, '', ...payloads.text],
});

const untoldIn = ({ protocol }: SetNode, { manifest }: BackupResult): readonly string[] =>
  getSetLedger(protocol).listMissingFacts?.(manifest.value.facts) ?? [];

function warnOfRisks({ warn }: CliContext, node: SetNode, { outcome, manifest }: BackupResult): readonly string[] {
  if (outcome !== 'sealed') return [];
  const risks = getSetLedger(node.protocol).listSetRisks?.(node, manifest.value.facts) ?? [];
  for (const risk of risks) warn(risk);
  return risks;
}

/** A node that a run has stopped is not called: the backup starts it first. */
async function reduceNode(
  { clock, signal }: CliContext,
  loaded: LoadedConfig,
  node: AnyNode,
): Promise<Reduced<AnyNode>> {
  const omit = isSetNode(node) ? getSetLedger(node.protocol).omitUncapturable : undefined;
  if (!isSetNode(node) || omit === undefined || (await haltOf(loaded, node.name)) !== undefined) {
    return { node, omitted: [] };
  }
  return await omit(
    node,
    createNodePorts(loaded, () => clock.now(), signal),
  );
}

/** Runs a backup of a node on this machine. */
async function captureSet(
  shell: CliContext,
  loaded: LoadedConfig,
  node: AnyNode,
  request: BackupRequest,
  parts: Pick<BackupWorld, 'dumper'>,
): Promise<CommandResult> {
  const { clock, env, signal } = shell;
  const { node: reduced, omitted } = await reduceNode(shell, loaded, node);
  const prepared = await prepareNode(loaded, reduced);
  refuseSnapshots(prepared, parts.dumper !== undefined);
  const warnings = [...(await warningsOf(loaded, prepared)), ...omitted];
  for (const warning of warnings) shell.warn(warning);
  const progress = captureProgress(await shell.progress(prepared.plan.waves.flat()));
  try {
    const result = await runBackup(loaded, prepared, request, {
      ...parts,
      clock,
      env,
      signal,
      onCapture: progress.tell,
      warn: shell.warn,
    });
    await progress.close();
    const untold = result.outcome === 'sealed' ? untoldIn(prepared.node, result) : [];
    for (const each of untold) shell.warn(`the set is sealed without some facts of the network: ${each}`);
    const outcome = outcomeOf(result, [...warnings, ...untold, ...warnOfRisks(shell, prepared.node, result)]);
    if (omitted.length === 0 || outcome.code !== 'SEALED') return outcome;
    return { ...outcome, exit: 4, code: 'SEALED_INCOMPLETE', text: [...outcome.text, ...omitted] };
  } finally {
    await progress.close();
  }
}
