import type { AnyNode } from '#config/nodes.ts';
import { getRestoreTestSeconds } from '#config/restore/restore-tests.ts';
import { getIntervalSeconds } from '#config/sets/every.ts';
import { defineError } from '#core/errors.ts';
import { isRestoreTestDue } from '#core/evidence/due.ts';
import { isOtherProcessTesting } from '#local/disk/test-folder.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { readEvidence } from '#vault/records/evidence.ts';
import { createTestKey, type TestKey, testRestore } from '../../restore/drill/keyless-test.ts';
import { getTestParentFolder, removeInterruptedTests } from '../../restore/shared/drill-folder.ts';
import { selectNamedOrEnabledNodes } from '../../shared/config.ts';
import { logProgress, logWarning } from '../../shared/log.ts';
import type { ServeContext } from '../context.ts';
import type { FailureRecorder } from '../failures.ts';

export const RestoreTestFailed = defineError('RestoreTestFailed', 'violation', (set: string, reason: string) => [
  `the restore test of ${set} failed: ${reason}`,
  'Run `ledgerhold restore test --identity FILE` for the details. The next backup is tested too.',
]);

/** The scheduled restore tests of one `serve`. Their keys are only in this object, each until its test has ended. */
export interface RestoreTests {
  /** Before a run: a key for it if the node is due for a test, and none is waiting or running. */
  createKeyIfDue(node: AnyNode): Promise<TestKey | undefined>;
  /** After that run has sealed a backup. */
  add(node: string, seq: number, key: TestKey): void;
  /**
   * Deletes what the tests of a killed process have left, and runs the waiting ones of a served node. Resolves to true if
   * there was one. Rejects only if `signal` aborts.
   */
  run(served: string, signal: AbortSignal): Promise<boolean>;
}

export function createRestoreTests(ctx: ServeContext, recordFailure?: FailureRecorder): RestoreTests {
  const { config, vault, clock } = ctx;
  const waiting = new Map<string, { readonly seq: number; readonly key: TestKey }>();
  return {
    createKeyIfDue: async (node) => {
      const testSeconds = getRestoreTestSeconds(config, node);
      if (testSeconds === undefined || waiting.has(node.name)) return undefined;
      // Cron may start the next `serve --once` while a long test runs.
      if (await isOtherProcessTesting(getTestParentFolder(ctx), vault.url)) return undefined;
      const trust = await resolveTrustedKeys(vault, await ctx.readTrustedKeys());
      const evidence = await readEvidence({ vault, network: config.network, trust }, node.name, clock.now());
      return isRestoreTestDue(evidence, testSeconds, getIntervalSeconds(node), clock.now())
        ? createTestKey(ctx)
        : undefined;
    },
    add: (node, seq, key) => void waiting.set(node, { seq, key }),
    run: async (served, signal) => {
      await removeInterruptedTests(ctx);
      const nodes = selectNamedOrEnabledNodes(config, served).filter(({ name }) => waiting.has(name));
      for (const [node, test] of waiting) {
        if (!nodes.some(({ name }) => name === node)) continue;
        logProgress(ctx, `${node}: the restore test of ${node}/${test.seq} starts`);
        const {
          set,
          outcome,
          reason = '',
        } = await testRestore({ ...ctx, signal }, { node, ...test }).finally(() => waiting.delete(node));
        if (outcome === 'passed') logProgress(ctx, `${node}: the restore test of ${set} passed`);
        else
          logWarning(
            ctx,
            `${node}: the restore test of ${set} ${outcome === 'failed' ? 'failed' : 'was not run'}: ${reason}`,
          );
        if (outcome === 'failed')
          recordFailure?.({ step: 'restore-test', subject: node, error: new RestoreTestFailed(set, reason) });
      }
      return nodes.length > 0;
    },
  };
}
