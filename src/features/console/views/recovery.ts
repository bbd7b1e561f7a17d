import { join } from 'node:path';
import { explainUntestable } from '#config/restore/restore-tests.ts';
import { LedgerholdError } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import { describeRestoreEntry } from '#core/restore/restore-log.ts';
import { toListedStep } from '#core/restore/steps.ts';
import { DrillRecord } from '#core/sets/drill.ts';
import type { Vault } from '#core/vault.ts';
import type { Finding } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getDrillKey, getDrillsPrefix } from '#vault/layout/layout.ts';
import { readDocument } from '#vault/logs/documents.ts';
import { findNewestNumber } from '#vault/logs/numbered.ts';
import { readOrAddFinding } from '#vault/logs/verify-log.ts';
import { readRestoresNewestFirst } from '#vault/records/restores.ts';
import { findSeqBeforeFall } from '#vault/sets/before-fall.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { isDrilledOnAws } from '../../restore/drill/drill-on-aws.ts';
import { detectSetup } from '../../shared/advice/setup.ts';
import type { Context, VaultContext } from '../../shared/context.ts';
import { createAdviceRenderer } from '../advice.ts';
import type { ViewData, ViewQuery } from '../contract.ts';
import {
  checkSignature,
  countDown,
  formatVaultCommand,
  listConfiguredNodes,
  type VaultReader,
} from '../vault-reader.ts';
import { listUnreadableRestoreEntries, readOpenRecovery } from './open-recovery.ts';

type Recovery = ViewData<'recovery'>;

const MAX_TESTS = 30;
const MAX_RESTORES = 10;

export async function readRecovery(reader: VaultReader, { node }: ViewQuery<'recovery'>): Promise<Recovery> {
  const { ctx, configured } = reader;
  const isChain = reader.nodes.some((each) => each.name === node && each.isChain);
  const identity = isChain || configured?.config.encryption === 'none' ? {} : { identity: getIdentity(reader) };
  const [{ tests, unreadable }, restores, open, damaged, kept] = await Promise.all([
    readRestoreTests(reader, node),
    readRestores(reader, node),
    readOpenRecovery(reader, node, identity),
    listUnreadableRestoreEntries(reader, node),
    reader.findKeptBackup(node),
  ]);
  return {
    open,
    tests,
    unreadable: [...damaged, ...unreadable],
    // The data of an open recovery may be restored, but its node is not back yet.
    restores: restores.filter(({ at }) => open === null || Date.parse(at) < Date.parse(open.startedAt)),
    isTestable:
      configured?.config.nodes.some(
        (each) => each.name === node && explainUntestable(configured.config, each) === undefined,
      ) === true,
    steps: listRestoreSteps(reader, node, identity, kept),
    testCommand: ctx.formatCommand(
      ['restore', 'test', '--node', node],
      isDrilledOnAws(ctx, node) ? {} : { ...ctx.access, ...identity },
    ),
  };
}

/** Planning asks the node and its servers, so an offline console passes no `configured`. */
export async function readRecoverySteps(
  ctx: VaultContext,
  configured: Context | undefined,
  { node }: ViewQuery<'steps'>,
  findKeptBackup: VaultReader['findKeptBackup'],
): Promise<ViewData<'steps'>> {
  try {
    const kept = await findKeptBackup(node);
    if (configured === undefined) return await planByVault(ctx, node, kept);
    const { previewRecovery } = await import('../../restore/run/preview.ts');
    const { summary, facts, steps } = await previewRecovery(configured, node, kept);
    return { summary: [...summary, ...facts], steps: steps.map(toListedStep), problem: null };
  } catch (error) {
    // An outage is no answer, so the page asks again.
    if (!(error instanceof LedgerholdError) || error.kind === 'external') throw error;
    const remedy = createAdviceRenderer(detectSetup(ctx))(error.remedy);
    return { summary: [], steps: [], problem: `No plan can be made now: ${error.message}. ${remedy}` };
  }
}

/** Names the backup that `restore plan --vault` chooses. */
async function planByVault(base: VaultContext, node: string, set: string | undefined): Promise<ViewData<'steps'>> {
  const [{ planNodeRestore }, { withScratchFolder }] = await Promise.all([
    import('../../restore/plan/node/plan.ts'),
    import('../../restore/run/plans.ts'),
  ]);
  const ctx = { ...base, findConfig: () => undefined, report: () => {} };
  const { plan, recoveryPoint } = await withScratchFolder('ledgerhold-plan-', (folder) =>
    planNodeRestore(ctx, { node, ...(set !== undefined && { set }), out: join(folder, 'plan.json') }),
  );
  const summary = [
    `By the vault alone, a recovery restores ${plan.set}, which has the data as of ${recoveryPoint}.`,
    'This console does not ask the node or its servers. The first command above prints the steps.',
  ];
  return { summary, steps: [], problem: null };
}

const getIdentity = ({ configured }: VaultReader): string => {
  const encryption = configured?.config.encryption;
  return typeof encryption === 'object' && encryption.kms !== undefined ? 'kms' : 'IDENTITY_FILE';
};

async function readRestoreTests(reader: VaultReader, node: string): Promise<Pick<Recovery, 'tests' | 'unreadable'>> {
  const keyOf = (n: number) => getDrillKey(node, n);
  const newest = await findNewestNumber(reader.vault, { prefix: getDrillsPrefix(node), keyOf });
  const damaged: Finding[] = [];
  const tests = await mapConcurrent(countDown(newest, MAX_TESTS), async (number) => {
    const key = keyOf(number);
    const record = await readOrAddFinding(damaged, key, () => readDocument(reader.vault, key, DrillRecord));
    return record === undefined ? [] : [{ ...record.value, number, signature: await checkSignature(reader, record) }];
  });
  return { tests: tests.flat(), unreadable: damaged.map(({ about }) => about) };
}

async function readRestores({ vault }: VaultReader, node: string): Promise<Recovery['restores']> {
  const restores: Recovery['restores'][number][] = [];
  for await (const { value } of readRestoresNewestFirst(vault, node)) {
    if (value.act !== 'restored' && value.act !== 'undone') continue;
    restores.push({ at: value.at, isUndone: value.act === 'undone', text: describeRestoreEntry(value) });
    if (restores.length === MAX_RESTORES) break;
  }
  return restores;
}

/** Undefined unless the node's newest backup continues from a fall that nobody has accepted. */
export async function findBackupBeforeFall(
  vault: Vault,
  node: string,
  assess: () => Promise<ViewData<'overview'>['assessment']>,
): Promise<string | undefined> {
  const seq = await findSeqBeforeFall(vault, await findNewestManifest(vault, node));
  if (seq === undefined) return undefined;

  // The checks name an older backup if that one cannot be restored.
  const usable = (await assess()).recovery.find((each) => each.node === node)?.backup;
  return usable && Number(usable.split('/')[1]) < seq ? usable : formatSetId(node, seq);
}

/** `kept`: the backup that `status` tells the operator to restore. */
function listRestoreSteps(
  reader: VaultReader,
  node: string,
  identity: { readonly identity?: string },
  kept: string | undefined,
): Recovery['steps'] {
  const { ctx, configured } = reader;
  const choice = kept === undefined ? ['--node', node] : ['--set', kept];
  const caution =
    kept === undefined
      ? ''
      : ` ${node} has gone back, and ${kept} is the last usable backup from before. To compare it with the newest state, replace --set with --node ${node}.`;
  const isConfigured = listConfiguredNodes(configured).some(({ name }) => name === node);
  if (!isConfigured) {
    const command = formatVaultCommand(reader, 'restore', 'plan', ...choice, '--out', `restore-${node}.json`);
    return [
      {
        text: `Read the steps. The plan chooses a backup, says what would be lost, and changes nothing.${caution}`,
        command,
      },
    ];
  }

  const formatRun = (...options: string[]): string =>
    ctx.formatCommand(['restore', 'run', ...choice, ...options], { ...ctx.access, ...identity });
  return [
    {
      text: `Preview the recovery. The dry run makes every check, says what would be lost, and changes nothing.${caution}`,
      command: formatRun('--dry-run'),
    },
    {
      text: 'Recover the node. The command asks for confirmation, minimizes data loss, and waits at each manual step.',
      command: formatRun(),
    },
  ];
}
