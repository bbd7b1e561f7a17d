import type { EthereumNode } from '#config/nodes.ts';
import { describeReplacedFinalBlocks } from '#core/chain/observations.ts';
import {
  type CheckFinding,
  catchErrorAsFinding,
  toErrorFinding,
  toFailFinding,
  toOkFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { LedgerholdError, tryRead } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import { addSubject } from '#core/text/subject.ts';
import type { ChainNode } from '#protocols/ethereum/nodes/chain-node.ts';
import { BlockMissing, HistoryPruned } from '#protocols/ethereum/nodes/errors.ts';
import { createSource } from '#protocols/ethereum/nodes/open-chain-source.ts';
import { isNodeAbsent } from '#protocols/shared/answers.ts';
import { type FoundEnd, findCanonicalEnd, RECONNECT_REMEDY } from '#vault/chain/find-end.ts';
import { describeDissentingValidators } from '../../backup/chain/run-warnings.ts';
import { openChainClients } from '../../backup/chain/source.ts';
import type { Check, CheckContext } from '../check.ts';
import { loadCheckHooks } from '../ledger.ts';
import { askInTime, toFailingNode } from './node-answers.ts';

/** Checks that a chain's nodes share a genesis and agree, and that the monitor has the blocks for the next run. */
export const chainsCheck: Check = {
  id: 'chains',
  title: 'chains',
  // The running chain shows replaced blocks before a run records them.
  otherAlarms: ['BLOCKS_REPLACED', 'IDENTITIES_MISSING'],
  run: async (ctx) => (await Array.fromAsync(ctx.chains, (node) => checkChain(ctx, node))).flat(),
};

/** After a restart a node reports a height about 13 blocks behind for a while. */
const MAX_LAG_BLOCKS = 30;

async function checkChain(ctx: CheckContext, node: EthereumNode): Promise<CheckFinding[]> {
  const { vault, signal } = ctx;
  const { name } = node;
  const onWarning = (message: string) => ctx.report({ type: 'warning', message });
  const { monitor, validators } = await openChainClients(ctx, node, onWarning);
  const findings: CheckFinding[] = [];
  const add = (...found: readonly CheckFinding[]): void => {
    // An error's message does not name the chain.
    for (const finding of found) findings.push({ ...finding, text: addSubject(finding.text, name) });
  };
  const addFindings = async (find: () => Promise<readonly CheckFinding[]>) => add(...(await catchErrorAsFinding(find)));

  const readTip = (each: ChainNode) => tryRead(() => askInTime(each, signal, (own) => fetchTip(each, own)));
  const [own, others] = await Promise.all([
    readTip(monitor),
    Promise.all(validators.map(async (validator) => ({ validator, tip: await readTip(validator) }))),
  ]);

  const monitorTip = own.failure === undefined ? own.value : undefined;
  if (own.failure === undefined) add(toOkFinding(`${name}: ${monitor.name} is at block ${own.value.head}`));
  else add(toErrorFinding(own.failure));

  for (const { validator, tip } of others) {
    if (tip.failure === undefined) add(...judgeValidator(name, validator, tip.value, monitorTip));
    // One that is there but gives no answer may be on another branch.
    else add({ ...toErrorFinding(tip.failure), mayBeDown: isNodeAbsent(tip.failure) });
  }
  // Without the monitor nothing else can be checked.
  if (monitorTip === undefined) return findings;

  const height = monitorTip.head;
  const asked = others.map(({ validator, tip }) =>
    tip.failure === undefined ? validator : toFailingNode(validator, tip.failure),
  );
  let found: FoundEnd | undefined;
  await addFindings(async () => {
    const source = createSource(node, { monitor, validators: asked }, ctx.clock);
    found = await findCanonicalEnd(vault, name, source, signal, ctx.reads.readChainState(name));
    return evaluateValidatorAgreement(name, found, height);
  });
  await addFindings(async () => [
    await checkMonitorHasNeededBlocks(name, monitor, (found?.base?.number ?? -1) + 1, height, signal),
  ]);
  const ledger = await loadCheckHooks(ctx.ledgers, node.protocol);
  await addFindings(async () => (await ledger.checkChain?.(ctx, node, monitor)) ?? []);
  return findings;
}

interface Tip {
  readonly genesis: string | undefined;
  readonly head: number;
}

async function fetchTip(node: ChainNode, signal: AbortSignal): Promise<Tip> {
  const [genesis] = await node.fetchHashes([0], signal);
  return { genesis, head: await node.fetchHead(signal) };
}

function judgeValidator(name: string, validator: ChainNode, tip: Tip, monitor: Tip = tip): CheckFinding[] {
  const { genesis: validatorGenesis, head } = tip;
  const { genesis, head: height } = monitor;
  if (genesis !== undefined && validatorGenesis !== genesis) {
    const text = `${name}: ${validator.name} is on another chain: its genesis is ${validatorGenesis ?? 'missing'}, not ${genesis}`;
    return [
      toFailFinding(
        'VALIDATOR_ON_OTHER_CHAIN',
        text,
        'Correct its address: a validator of another chain never agrees.',
      ),
    ];
  }
  const at = `${name}: ${validator.name} is at block ${head}`;
  if (height - head > MAX_LAG_BLOCKS) {
    const remedy = 'Check that it catches up: it cannot agree to blocks that it does not have.';
    return [toWarnFinding('VALIDATOR_BEHIND', `${at}, ${height - head} behind the monitor`, remedy)];
  }
  if (head - height <= MAX_LAG_BLOCKS) return [toOkFinding(at)];
  return [
    toWarnFinding(
      'MONITOR_BEHIND',
      `${at}, and the monitor is ${head - height} behind it`,
      'Check that the monitor catches up.',
    ),
  ];
}

/** Turns the agreed end block into findings: the same warnings that the next run would give. */
function evaluateValidatorAgreement(
  name: string,
  { evidence, after, observed: { backlog, replaced } }: FoundEnd,
  monitorHead: number,
): CheckFinding[] {
  const end = evidence.end.number;
  const text = `${name}: the validators agree on block ${end}`;
  const isHeldBack = backlog !== undefined && backlog.causes.length > 0;
  const findings = [
    isHeldBack
      ? toWarnFinding(
          'AGREEMENT_BEHIND',
          `${text}, but the ${backlog.newest === monitorHead ? 'monitor' : 'network'} is at ${backlog.newest}: ${backlog.causes.join('; ')}`,
          RECONNECT_REMEDY,
        )
      : toOkFinding(text),
    ...describeDissentingValidators(evidence).map((each) =>
      toWarnFinding('VALIDATOR_DISSENTS', `${name}: ${each}`, RECONNECT_REMEDY),
    ),
  ];
  if (replaced === undefined) return findings;
  const what = describeReplacedFinalBlocks({ ...replaced, set: formatSetId(name, after) });
  return [
    ...findings,
    {
      ...toFailFinding('FINAL_BLOCKS_REPLACED', `${name}: ${what}`, 'Follow docs/runbooks/blocks-replaced.md.'),
      alarm: 'BLOCKS_REPLACED',
    },
  ];
}

/** Finds the monitor's oldest complete block, and compares it with the first block of the next run. */
async function checkMonitorHasNeededBlocks(
  name: string,
  monitor: ChainNode,
  nextBlock: number,
  head: number,
  signal: AbortSignal,
): Promise<CheckFinding> {
  const hasBlock = (blockNumber: number) => hasCompleteBlock(monitor, blockNumber, signal);
  const prefix = `${name}: ${monitor.name} has complete blocks`;
  // Pruning never removes block 0.
  if (head === 0 ? await hasBlock(0) : (await hasBlock(0)) && (await hasBlock(1)))
    return toOkFinding(`${prefix}, from genesis on`);
  let missing = head === 0 ? 0 : 1;
  let available = head + 1;
  while (available - missing > 1) {
    const middle = Math.floor((missing + available) / 2);
    if (await hasBlock(middle)) available = middle;
    else missing = middle;
  }
  const reach =
    available > head ? `${name}: ${monitor.name} has no complete block` : `${prefix} from block ${available} on`;
  if (available <= nextBlock) return toOkFinding(`${reach}; the history has the older ones`);
  return toFailFinding(
    'MONITOR_LACKS_BLOCKS',
    `${reach}, but the next run begins with block ${nextBlock}`,
    'Use a monitor that has every block since then: a node with a full sync and without pruning.',
  );
}

async function hasCompleteBlock(monitor: ChainNode, number: number, signal: AbortSignal): Promise<boolean> {
  try {
    for await (const _ of monitor.streamBlocks(number, number, signal)) break;
    return true;
  } catch (error) {
    const cause = error instanceof LedgerholdError ? (error.cause ?? error) : error;
    if (cause instanceof HistoryPruned || cause instanceof BlockMissing) return false;
    throw error;
  }
}
