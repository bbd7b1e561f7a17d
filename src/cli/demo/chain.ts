import { ConsensusStalled } from '#core/chain/chain.ts';
import type { CliContext, CommandResult } from '../command.ts';
import { runDeliver } from '../commands/members/deliver.ts';
import { runDrillCommand } from '../commands/restore/drill.ts';
import { runBackupCommand } from '../commands/sets/backup.ts';
import { runVerify } from '../commands/verify-vault.ts';
import { getExitCode } from '../exit-codes.ts';
import { formatFailure, toFailureJson } from '../render/failure.ts';
import { FailureJson } from './json.ts';
import { runCatchUpDemo } from './members.ts';
import { CHAIN_NODE } from './network/config.ts';
import { formatChainDrillSkipped, formatChainSkipped } from './render.ts';
import type { AddRow, RunDemoStep } from './results.ts';
import { DEMO_FILES, type DemoSetup } from './setup.ts';
import { formatChainRows, formatRow } from './summary.ts';

/** The chain's height at today's first and second backup: low, so that the demo is quick. */
const HEIGHTS = { first: 100, second: 150 };

/** Runs the chain part of the demo. Resolves to its JSON, or to null after a note if anvil is not installed. */
export async function runChainBackupDemo(
  { chain, cli, geth }: DemoSetup,
  runStep: RunDemoStep,
  addRow: AddRow,
): Promise<object | null> {
  if (chain === undefined) {
    for (const line of formatChainSkipped()) cli.note(line);
    addRow(formatRow('chain', 'left out: it needs anvil, which only a checkout installs'));
    return null;
  }
  const runChainBackupForSlot = (slot: string) => runBackupCommand(cli, { node: CHAIN_NODE, slot, reason: 'manual' });
  await chain.grow(HEIGHTS.first);
  const first = await runStep('chain: agree on a block, export, sign', 0, () => runChainBackupForSlot('demo-1'));
  await runStep('deliver: the new file, to both members', 0, () => runDeliver(cli, {}));
  const [, last] = chain.validators;
  if (last === undefined) throw new TypeError('the demo’s chain has two validators');
  await chain.stopNode(last.name);
  await chain.grow(HEIGHTS.second);
  const stalled = await runStep(`chain: the same with ${last.name} stopped`, 4, () =>
    captureStallErrorAsResult(() => runChainBackupForSlot('demo-2')),
  );
  await chain.startNode(last.name);
  const second = await runStep(`chain: the same run again, ${last.name} is back`, 0, () =>
    runChainBackupForSlot('demo-2'),
  );
  const members = await runCatchUpDemo(cli, runStep);
  const verifyFlags = { vault: DEMO_FILES.vault, publicKey: [DEMO_FILES.publicKey], identity: DEMO_FILES.identity };
  const verify = await runStep('verify --deep: every position, every block', 0, () =>
    runVerify(cli, { ...verifyFlags, all: true, deep: true }, []),
  );
  const drill = (await runChainDrillIfGethFound(cli, runStep, geth))?.data ?? null;
  for (const row of formatChainRows(second, drill !== null, Object.keys(members.verified).length)) addRow(row);
  return { first: first.data, stalled: stalled.data, second: second.data, verify: verify.data, drill, members };
}

/** Runs a backup that is expected to stall, and returns `ConsensusStalled` as a result. Rethrows other errors. */
async function captureStallErrorAsResult(
  runBackupExpectedToStall: () => Promise<CommandResult>,
): Promise<CommandResult> {
  try {
    return await runBackupExpectedToStall();
  } catch (error) {
    if (!(error instanceof ConsensusStalled)) throw error;
    const exit = getExitCode(error);
    const { code, ...data } = toFailureJson(error);
    return { exit, code, data, schema: FailureJson, text: formatFailure(error, exit) };
  }
}

async function runChainDrillIfGethFound(
  cli: CliContext,
  runStep: RunDemoStep,
  binary: string | undefined,
): Promise<CommandResult | undefined> {
  if (binary !== undefined) {
    return runStep('restore test: geth executes every block, and gets the same state', 0, () =>
      runDrillCommand(cli, { node: CHAIN_NODE, binary }),
    );
  }
  for (const line of formatChainDrillSkipped()) cli.note(line);
  return undefined;
}
