import { tmpdir } from 'node:os';
import { isChainNode } from '../../../config/order.ts';
import { explainUntestable } from '../../../config/restore-tests.ts';
import type { ByteFilter } from '../../../core/ports.ts';
import { findDecidingStep } from '../../../core/sets/drill.ts';
import { getStepLabel } from '../../../core/sets/drill-step-labels.ts';
import { findPgBackRestReference } from '../../../core/sets/pgbackrest.ts';
import { EndReceipt } from '../../../core/sets/receipts.ts';
import { CUSTOM_DUMP } from '../../../io/postgres/dumps/dump.ts';
import { removeAbandonedTestFolders, withTestFolder } from '../../../local/test-folder.ts';
import { readManifest } from '../../../vault/manifests.ts';
import { readIfIntact } from '../../../vault/summaries.ts';
import { backUpNode } from '../../backup/back-up-node.ts';
import { requireNamedOrOnlyNode } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { toErrorJson } from '../../shared/error-json.ts';
import { tryRecordResults } from '../../shared/evidence.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { runDrill } from './run-drill.ts';

/** An age key for one backup and its test. The identity exists only inside `decrypt`. Empty if nothing is encrypted. */
export interface TestKey {
  readonly recipient?: string;
  readonly decrypt?: ByteFilter;
}

export async function createTestKey({ config }: Pick<Context, 'config'>): Promise<TestKey> {
  if (config.encryption === 'none') return {};
  const { createAgeDecryption, generateAgeIdentity } = await import('../../../io/age.ts');
  const { identity, recipient } = await generateAgeIdentity();
  return { recipient, decrypt: createAgeDecryption(identity) };
}

export interface RestoreTestResult {
  readonly set: string;
  /** `not run` says nothing about the backup. */
  readonly outcome: 'passed' | 'failed' | 'not run';
  /** Why it has not passed, with the remedy if there is one. */
  readonly reason?: string;
}

/** Takes a backup that a passing key opens too, and tests it. Rejects like `backUpNode`, or with `UsageError`. */
export async function testFreshBackup(ctx: Context, request: { readonly node: string }): Promise<RestoreTestResult> {
  const node = requireNamedOrOnlyNode(ctx.config, request.node);
  const why = explainUntestable(ctx.config, node);
  if (why !== undefined)
    throw new UsageError(`${node.name} cannot be tested from here: ${why}`, 'Run `ledgerhold restore test`.');
  await removeInterruptedTests(ctx);
  const key = await createTestKey(ctx);
  const backup = await backUpNode(ctx, { node: node.name, reason: 'manual', testRecipient: key.recipient });
  const { seq } = (backup.kind === 'set' ? backup.set : backup.chain).manifest.value;
  return testRestore(ctx, { node: node.name, seq, key });
}

export const getTestParentFolder = ({ config, path }: Context): string => path(config.restoreTests?.dir ?? tmpdir());

/** Deletes the decrypted data that the tests of a killed process have left. */
export async function removeInterruptedTests(ctx: Context): Promise<void> {
  for (const folder of await removeAbandonedTestFolders(getTestParentFolder(ctx)))
    ctx.report({ type: 'warning', message: `a restore test was interrupted; its folder ${folder} was deleted` });
}

/** Restores a backup from the vault into a temporary server, and records the result. Rejects only if the signal aborts. */
export async function testRestore(
  ctx: Context,
  { node, seq, key: { decrypt } }: { readonly node: string; readonly seq: number; readonly key: TestKey },
): Promise<RestoreTestResult> {
  const set = `${node}/${seq}`;
  const record = (failure?: { name: string; message: string; remedy: string }) =>
    tryRecordResults(
      ctx,
      'restore test',
      new Map([[node, [{ kind: 'task', task: 'restore-test', ...(failure && { failure }) }]]]),
    );
  try {
    const space = {
      parent: getTestParentFolder(ctx),
      vaultUrl: (await ctx.openVault()).url,
      neededBytes: await estimateBytes(ctx, node, seq),
      signal: ctx.signal,
    };
    const { result, unrecorded } = await withTestFolder(space, (dir, signal) =>
      runDrill({ ...ctx, signal }, { node, set, dir, ...(decrypt && { decrypt }) }),
    );
    if (unrecorded !== undefined)
      ctx.report({ type: 'warning', message: `the restore test of ${set} is not recorded: ${unrecorded.reason}` });
    // The drill's own record says why it has not passed.
    await record();
    if (result.outcome === 'passed') return { set, outcome: 'passed' };
    const { name = 'no step', text } = findDecidingStep(result.steps) ?? {};
    return {
      set,
      outcome: result.outcome === 'failed' ? 'failed' : 'not run',
      reason: `${getStepLabel(name)}: ${text}`,
    };
  } catch (error) {
    ctx.signal.throwIfAborted();
    // Not even a bug may end the process that takes the backups.
    const { name, message, remedy } = toErrorJson(error);
    await record({ name, message, remedy });
    return { set, outcome: 'not run', reason: `${message}. ${remedy}` };
  }
}

/** Tables, indexes and the server's log take more room than their dump. */
const GROWTH = 2;

/** 0 for a chain, whose size in a client is not known. */
async function estimateBytes(ctx: Context, node: string, seq: number): Promise<number> {
  if (isChainNode(requireNamedOrOnlyNode(ctx.config, node))) return 0;
  const vault = await ctx.openVault();
  const manifest = await readManifest(vault, node, seq);
  const receipts = await Promise.all(
    (manifest?.value.components ?? []).map(({ end }) => readIfIntact(vault, end.key, EndReceipt)),
  );
  const dumps = receipts
    .flatMap((each) => each?.value.artifacts ?? [])
    .filter(({ content }) => content === CUSTOM_DUMP);
  const servers = manifest?.value.components.flatMap(
    ({ component }) => findPgBackRestReference(manifest.value, component) ?? [],
  );
  const serverBytes = [...new Map(servers?.map(({ label, bytes }) => [label, bytes])).values()];
  return (
    GROWTH * dumps.reduce((sum, { plain }) => sum + plain.size, 0) + serverBytes.reduce((sum, each) => sum + each, 0)
  );
}
