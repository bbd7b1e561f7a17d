import { describe, expect, test } from '@jest/globals';
import { Slot } from '#core/names.ts';
import { backUpNode } from '#features/backup/back-up-node.ts';
import { NodeBackupJson, toNodeBackupJson } from '#features/backup/json.ts';
import { UnknownNode } from '#features/shared/config.ts';
import type { ProgressEvent } from '#features/shared/context.ts';
import { startChainCli } from '../../support/chain/cli.ts';
import { createExecutionSteps, startAwsFixture } from '../../support/cli/on-aws.ts';
import { loadTestContext } from '../../support/context.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';

const request = { slot: Slot.parse('first'), reason: 'manual' } as const;

describe('backUpNode', () => {
  test('backing up a chain exports its blocks once per scheduled time, and reports progress', async () => {
    await using chain = await startChainCli(12);
    const events: ProgressEvent[] = [];
    const ctx = await loadTestContext({ cwd: chain.cwd, events });

    const first = await backUpNode(ctx, request);
    expect(first).toMatchObject({
      kind: 'chain',
      status: 'SEALED',
      chain: { files: [{ end: { number: 7 } }, { end: { number: 11 } }], historyFiles: 2, left: 0, warnings: [] },
    });
    expect(events).toContainEqual({
      type: 'progress',
      message: 'the validators agreed on block 11; backing up from block 0',
    });
    assertMatchesSchema(NodeBackupJson, toNodeBackupJson(first));

    expect(await backUpNode(ctx, request)).toMatchObject({ status: 'ALREADY_SEALED', chain: { historyFiles: 2 } });
    await expect(backUpNode(ctx, { ...request, node: 'other' })).rejects.toThrow(UnknownNode);
  });

  test('backing up a node deployed on AWS runs the Step Functions workflow, and returns the backup', async () => {
    await using aws = await startAwsFixture();
    aws.fake.onStart = async (execution) => {
      const steps = createExecutionSteps(aws.fixture, execution);
      const claimSlot = await steps.claim(execution.arn);
      execution.enter('SignManifest');
      await steps.capture(claimSlot.fence);
      execution.succeed({ claimSlot, sealManifest: await steps.seal(claimSlot.fence) });
    };
    const events: ProgressEvent[] = [];

    const backup = await backUpNode(await loadTestContext({ cwd: aws.cwd, events }), request);
    expect(backup).toMatchObject({
      kind: 'set',
      status: 'SEALED',
      set: { set: 'toy-1/1', execution: expect.stringContaining(':toy-1-first-') },
    });
    expect(events).toContainEqual({ type: 'progress', message: 'SignManifest' });
    assertMatchesSchema(NodeBackupJson, toNodeBackupJson(backup));
  });
});
