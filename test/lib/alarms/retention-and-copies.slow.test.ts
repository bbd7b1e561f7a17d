import { beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import type { Journal } from '#core/ports.ts';
import type { AnyStep, InputOf, OutputOf } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';
import type { LocalStep } from '#features/backup/runtime/local-step.ts';
import { createLocalWorkflowRuntime, defineLocalStep } from '#features/backup/runtime/runtime.ts';
import { copySnapshots } from '#lambdas/copy-snapshots/contract.ts';
import { copyVault } from '#lambdas/copy-vault/contract.ts';
import { run as runCopyVault } from '#lambdas/copy-vault/run.ts';
import { listNodes } from '#lambdas/list-nodes/contract.ts';
import { run as runListNodes } from '#lambdas/list-nodes/run.ts';
import { retainNode } from '#lambdas/retain-node/contract.ts';
import { run as runRetainNode } from '#lambdas/retain-node/run.ts';
import { serve } from '#lambdas/serve.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { type AlarmProperties, type Datapoint, evaluateAlarm } from '../../support/alarms/cloudwatch.ts';
import { createWatchedStack } from '../../support/alarms/watched-stack.ts';
import { generateKeys, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';
import { loadBuiltWorkflow } from '../../support/workflows.ts';

const keys = generateKeys();
const day = (n: number) => new Date(Date.UTC(2026, 10, n));
const clock = { now: () => day(28) };
const NETWORK = 'ledgerhold-toy-net_';

let made: ReturnType<typeof createWatchedStack>;
beforeAll(() => {
  made = createWatchedStack('toy-net', { 'toy-1': ['app', 'ledger'] });
});

let vault: MemoryVault;
let logLines: string[];
beforeEach(async () => {
  [vault, logLines] = [new MemoryVault(), []];
  for (const n of [1, 2, 3]) await runToyBackup({ vault, keys, now: () => day(n) }, `slot-${n}`, { reason: 'manual' });
});

const journal: Journal = {
  note: () => {},
  failure: (what, about, error) => void logLines.push(`${what} ${JSON.stringify(about)} ${String(error)}`),
};

/** The alarm of the template, its dimensions as text, so that references compare. */
function alarmNamed(name: string): AlarmProperties {
  const found = made.alarms.find(({ AlarmName }) => AlarmName === `${NETWORK}${name}`);
  if (found === undefined) throw new Error(`the template has no ${name}`);
  return { ...found, Dimensions: found.Dimensions.map(({ Name, Value }) => ({ Name, Value: JSON.stringify(Value) })) };
}

/** What AWS counts itself, of the resource of this ARN or name. */
function counting(namespace: string, name: string, dimension: string, resource: string) {
  const points: Datapoint[] = [];
  const dimensions = { [dimension]: made.idOf(resource) };
  return { points, count: () => void points.push({ namespace, name, dimensions, value: 1 }) };
}

/** The step as it is deployed, but for its ports; `onError` is called for each call that Lambda counts as an error. */
function deployed<const S extends AnyStep, Ports>(
  step: S,
  run: (input: InputOf<S>, ports: Ports) => Promise<OutputOf<S>>,
  ports: Ports,
  onError = () => {},
): LocalStep {
  const environment = Object.fromEntries(step.env.map((name) => [name, '']));
  // The ports have the settings, so there is no bundled file to read.
  const handler = serve<S, Ports>({ ...step, settings: undefined }, run, () => ports, environment, journal);
  return defineLocalStep(step, async (input) => {
    try {
      return await handler(input);
    } catch (error) {
      onError();
      throw error;
    }
  });
}

describe('RETENTION_FAILED', () => {
  /** Every hour's run until now: what it has counted, of the step that the stack has. */
  async function retained(janitor = vault) {
    const lambda = made.backup.retention?.steps.retainNode.lambda.functionName ?? '';
    const errors = counting('AWS/Lambda', 'Errors', 'FunctionName', lambda);
    const ports = {
      vault,
      network: 'toy-net',
      janitor,
      signer: keys.signer,
      clock,
      lookupProtocol: () => toyProtocol,
      snapshots: { list: async () => [], remove: async () => 'removed' as const },
      policy: { scheduled: ['toy-1'], keep: { keepLast: 2 }, timeZone: 'UTC' },
    };
    const steps = {
      listNodes: deployed(listNodes, runListNodes, { vault }),
      retainNode: deployed(retainNode, runRetainNode, ports, errors.count),
    };
    await createLocalWorkflowRuntime({ definition: loadBuiltWorkflow('retention'), steps }).run(
      {},
      { executionId: 'exec-1' },
    );
    return errors.points;
  }

  test('the RETENTION_FAILED alarm stays off while old backups are deleted normally', async () => {
    expect(evaluateAlarm(alarmNamed('RETENTION_FAILED'), [await retained()])).toBe('OK');
    expect(logLines).toEqual([]);
  });

  test('the RETENTION_FAILED alarm fires if one of a node’s backup manifests is missing', async () => {
    vault.objects.delete('sets/toy-1/manifests/00000002.json');
    const points = await retained();
    expect(points).toHaveLength(1);
    expect(evaluateAlarm(alarmNamed('RETENTION_FAILED'), [points])).toBe('ALARM');
    expect(logLines.join()).toMatch(/failed .*"step":"retain-node".*RetentionRefused/);
  });

  test('RETENTION_FAILED is raised if the vault refuses deletions', async () => {
    class Locked extends MemoryVault {
      override readonly objects = vault.objects;
      override remove(): Promise<boolean> {
        return Promise.reject(new VaultUnavailable('locked until 2027', 'Wait.'));
      }
    }
    expect(evaluateAlarm(alarmNamed('RETENTION_FAILED'), [await retained(new Locked())])).toBe('ALARM');
    expect(logLines.join()).toContain('locked until 2027');
  });
});

describe('RETENTION_SILENT', () => {
  /** Two hours, in each of which retention starts over this vault, or nothing starts it. */
  async function retained(...vaults: readonly (MemoryVault | undefined)[]) {
    const arn = made.backup.retention?.workflow.stateMachine.stateMachineArn ?? '';
    const hours = vaults.map((each) => ({
      each,
      ...counting('AWS/States', 'ExecutionsSucceeded', 'StateMachineArn', arn),
    }));
    for (const [hour, { each, count }] of hours.entries()) {
      if (each === undefined) continue;
      const steps = {
        listNodes: deployed(listNodes, runListNodes, { vault: each }),
        retainNode: defineLocalStep(retainNode, () => Promise.reject(new VaultUnavailable('locked', 'Wait.'))),
      };
      const machine = createLocalWorkflowRuntime({ definition: loadBuiltWorkflow('retention'), steps });
      await machine.run({}, { executionId: `exec-${hour}` }).then(count, () => {});
    }
    return hours.map(({ points }) => points);
  }
  class Unlisted extends MemoryVault {
    override list(): never {
      throw new VaultUnavailable('no answer', 'Try again.');
    }
  }

  test('the "retention not running" alarm stays off if retention ran in the last two hours, even with errors', async () => {
    expect(evaluateAlarm(alarmNamed('RETENTION_SILENT'), await retained(undefined, vault))).toBe('OK');
  });

  test('the "retention not running" alarm fires if the job that deletes old backups never runs', async () => {
    expect(evaluateAlarm(alarmNamed('RETENTION_SILENT'), await retained(undefined, undefined))).toBe('ALARM');
  });

  test('the "retention not running" alarm fires if listing the backed-up nodes keeps failing', async () => {
    const unlisted = new Unlisted();
    expect(evaluateAlarm(alarmNamed('RETENTION_SILENT'), await retained(unlisted, unlisted))).toBe('ALARM');
  });
});

describe('SECOND_VAULT_BEHIND', () => {
  /** Two hours, an execution each: what of them AWS counts as succeeded, of the state machine that the stack has. */
  async function copied(second: MemoryVault) {
    const arn = made.backup.secondVault?.workflow.stateMachine.stateMachineArn ?? '';
    const hours = [0, 1].map(() => counting('AWS/States', 'ExecutionsSucceeded', 'StateMachineArn', arn));
    const large = { atLeast: Number.POSITIVE_INFINITY, copy: async () => undefined };
    const steps = {
      copyVault: deployed(copyVault, runCopyVault, { vault, second, large, clock, journal, timeBudgetMs: 60_000 }),
      // No set here refers to a snapshot; what becomes of those is in test/lambdas/copy-snapshots.
      copySnapshots: defineLocalStep(copySnapshots, async ({ snapshots }) => {
        expect(snapshots).toEqual([]);
        return { done: true, waitSeconds: 0, copied: 0, going: 0, waiting: 0 };
      }),
    };
    const machine = createLocalWorkflowRuntime({ definition: loadBuiltWorkflow('second-vault'), steps });
    for (const [hour, { count }] of hours.entries()) {
      await machine.run({}, { executionId: `exec-${hour}` }).then(count, () => {});
    }
    return hours.map(({ points }) => points);
  }

  test('the alarm for a lagging off-site vault stays off while copying succeeds', async () => {
    const second = new MemoryVault();
    expect(evaluateAlarm(alarmNamed('SECOND_VAULT_BEHIND'), await copied(second))).toBe('OK');
    expect([...second.objects.keys()].filter((key) => key.includes('/manifests/')).length).toBeGreaterThan(2);
  });

  test('the alarm for a lagging off-site vault fires if damage in the main vault blocks the copy', async () => {
    vault.objects.delete('sets/toy-1/runs/slot-2/1/app.bin');
    expect(evaluateAlarm(alarmNamed('SECOND_VAULT_BEHIND'), await copied(new MemoryVault()))).toBe('ALARM');
    expect(logLines.join()).toContain('CopyRefused');
  });

  test('the alarm for a lagging off-site vault fires if that vault is full', async () => {
    class Full extends MemoryVault {
      override putOnce(): Promise<boolean> {
        return Promise.reject(new VaultUnavailable('no space left', 'Make room.'));
      }
    }
    expect(evaluateAlarm(alarmNamed('SECOND_VAULT_BEHIND'), await copied(new Full()))).toBe('ALARM');
    expect(logLines.join()).toContain('no space left');
  });
});
