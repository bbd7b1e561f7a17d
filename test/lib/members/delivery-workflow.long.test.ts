import { describe, expect, test } from '@jest/globals';
import { buildMemberExecutionName } from '#core/aws/deployed-names.ts';
import { StepFunctionsUnavailable } from '#core/aws/executions.ts';
import { MemberId } from '#core/members/members.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { createLocalWorkflowRuntime, defineLocalStep } from '#features/backup/runtime/runtime.ts';
import { deliverMember } from '#lambdas/deliver-member/contract.ts';
import { listMembers } from '#lambdas/list-members/contract.ts';
import { startDeliveries } from '#lambdas/start-deliveries/contract.ts';
import { loadBuiltWorkflow } from '../../support/workflows.ts';

const ids = (...names: string[]) => names.map((name) => MemberId.parse(name));

describe('the workflow that checks all members', () => {
  /** The real definition over looks that answer in turn. */
  function looking(looks: readonly { readonly pages: string[][]; readonly more: boolean }[], failures = 0) {
    const started: string[] = [];
    let look = 0;
    let failed = 0;
    const listing = defineLocalStep(listMembers, async () => {
      const { pages, more } = looks[look++] ?? { pages: [], more: false };
      return { pages: pages.map((page) => ids(...page)), members: 3, more };
    });
    const starting = defineLocalStep(startDeliveries, async ({ page }) => {
      if (failed++ < failures) throw new StepFunctionsUnavailable('throttled', 'Wait.');
      started.push(...page);
      return { started: page.length };
    });
    const steps = { listMembers: listing, startDeliveries: starting };
    const run = () =>
      createLocalWorkflowRuntime({ definition: loadBuiltWorkflow('delivery'), steps }).run(
        {},
        { executionId: 'exec-1' },
      );
    return { run, started, looks: () => look };
  }

  test('the upload workflow starts an upload for every consortium member in a list of several pages', async () => {
    const { run, started, looks } = looking([
      { pages: [['a', 'b'], ['c']], more: true },
      { pages: [['d']], more: false },
    ]);
    await run();
    expect([started.toSorted(), looks()]).toEqual([['a', 'b', 'c', 'd'], 2]);
  });

  test('the upload workflow ends at once if no consortium member lacks files', async () => {
    const { run, started, looks } = looking([{ pages: [], more: false }]);
    await run();
    expect([started, looks()]).toEqual([[], 1]);
  });

  test('the workflow for uploads to members retries throttled execution starts', async () => {
    const { run, started } = looking([{ pages: [['a']], more: false }], 2);
    await run();
    expect(started).toEqual(['a']);
  });
});

describe('the delivery to one member', () => {
  function delivering(turns: readonly (boolean | Error)[]) {
    const asked: string[] = [];
    const turn = defineLocalStep(deliverMember, async ({ member }) => {
      const answer = turns[asked.length];
      asked.push(member);
      if (answer instanceof Error) throw answer;
      return { outcome: answer === true ? 'more' : 'whole', more: answer === true, objects: 1 } as const;
    });
    const definition = loadBuiltWorkflow('member-delivery');
    const input = { member: 'bank-a' };
    return {
      run: () =>
        createLocalWorkflowRuntime({ definition, steps: { deliverMember: turn } }).run(input, { executionId: 'e' }),
      asked,
    };
  }

  test('the upload workflow repeats while a consortium member still lacks files', async () => {
    const { run, asked } = delivering([true, true, true, false]);
    await run();
    expect(asked).toEqual(Array(4).fill('bank-a'));
  });

  test('the upload workflow retries an unreachable vault, and eventually fails with a named error', async () => {
    const away = new VaultUnavailable('away', 'Wait.');
    const healing = delivering([away, false]);
    await healing.run();
    expect(healing.asked).toHaveLength(2);
    await expect(delivering(Array(9).fill(away)).run()).rejects.toMatchObject({ name: 'VaultUnavailable' });
  });
});

test('an upload’s execution name contains the member and the minute, within Step Functions’ limits', async () => {
  const longest = 'x'.repeat(40);
  const name = buildMemberExecutionName(longest, new Date('2026-11-29T12:34:56Z'));
  expect(name).toBe(`${longest}_20261129T1234`);
  // Of the newest version that a member can have.
  expect(buildMemberExecutionName(longest, new Date('2026-11-29T12:34:56Z'), 99_999_999).length).toBeLessThanOrEqual(
    80,
  );
});
