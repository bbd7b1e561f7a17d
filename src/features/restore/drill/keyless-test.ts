import { explainUntestable } from '#config/restore/restore-tests.ts';
import type { ByteFilter } from '#core/ports.ts';
import { describeDecidingStep } from '#core/sets/drill.ts';
import { backUpNode } from '../../backup/back-up-node.ts';
import { requireNamedOrOnlyNode } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { describeError } from '../../shared/errors/describe-error.ts';
import { tryRecordResults } from '../../shared/evidence/evidence.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { runDrill } from './run-drill.ts';

/** An age key for one backup and its test. The identity exists only inside `decrypt`. Empty if nothing is encrypted. */
export interface TestKey {
  readonly recipient?: string;
  readonly decrypt?: ByteFilter;
}

export async function createTestKey({ config }: Pick<Context, 'config'>): Promise<TestKey> {
  if (config.encryption === 'none') return {};
  const { createAgeDecryption, generateAgeIdentity } = await import('#io/crypto/age.ts');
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
  const key = await createTestKey(ctx);
  const backup = await backUpNode(ctx, { node: node.name, reason: 'manual', testRecipient: key.recipient });
  const { seq } = (backup.kind === 'set' ? backup.set : backup.chain).manifest.value;
  return testRestore(ctx, { node: node.name, seq, key });
}

/** Restores a backup from the vault into a temporary server, and records the result. Rejects only if the signal aborts. */
export async function testRestore(
  ctx: Context,
  { node, seq, key }: { readonly node: string; readonly seq: number; readonly key: TestKey },
): Promise<RestoreTestResult> {
  const set = `${node}/${seq}`;
  const record = (failure?: { name: string; message: string; remedy: string }) =>
    tryRecordResults(
      ctx,
      'restore test',
      new Map([[node, [{ kind: 'task', task: 'restore-test', ...(failure && { failure }) }]]]),
    );
  try {
    const { result, unrecorded } = await runDrill(ctx, { node, set, isFresh: true, ...key });
    if (unrecorded !== undefined)
      ctx.report({ type: 'warning', message: `the restore test of ${set} is not recorded: ${unrecorded.reason}` });
    // The drill's own record says why it has not passed.
    await record();
    if (result.outcome === 'passed') return { set, outcome: 'passed' };
    return {
      set,
      outcome: result.outcome === 'failed' ? 'failed' : 'not run',
      reason: describeDecidingStep(result.steps),
    };
  } catch (error) {
    ctx.signal.throwIfAborted();
    // Not even a bug may end the process that takes the backups.
    const { name, message, remedy } = describeError(error);
    await record({ name, message, remedy });
    return { set, outcome: 'not run', reason: `${message}. ${remedy}` };
  }
}
