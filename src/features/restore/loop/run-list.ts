import { join, resolve } from 'node:path';
import { defineError, LedgerholdError } from '#core/errors.ts';
import type { Clock, Decryption } from '#core/ports.ts';
import { createNotes } from '#core/restore/notes/notes.ts';
import type { RunRecord } from '#core/restore/run-record.ts';
import { cannotTell, DONE, notDone } from '#core/restore/steps.ts';
import { toCoverageStep } from '#core/sets/drill.ts';
import type { Vault } from '#core/vault.ts';
import { viewVaultReadOnly } from '#vault/access/as-of.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import type { Run, RunCondition, Step } from '../contracts/recovery.ts';
import { createTimedStepRunner, type DrillStep, getOverallOutcome, type StepOptions } from '../shared/drill-steps.ts';
import { runSteps } from './loop.ts';

export const NeedMissing = defineError('NeedMissing', 'violation', (title: string, detail: string | undefined) => [
  `a recovery goes on only if ${title}, but ${detail ?? 'that does not hold'}`,
  'Run `ledgerhold backup` on the node’s machine, and read its warnings.',
]);

export const TestStopped = defineError('TestStopped', 'unknown', (detail: string | undefined) => [
  `a condition could not be read: ${detail ?? 'no answer'}`,
  'Run the test again.',
]);

/** All that the steps of a test get: what survives the machine, and an empty folder. */
export interface TestOptions extends StepOptions {
  readonly vault: Vault;
  readonly publicKeys: readonly string[];
  /** Absent if nothing is encrypted. */
  readonly decrypt?: Decryption;
  /** For the installed programs and the logins. */
  readonly environment: NodeJS.ProcessEnv;
  readonly ledgers: Context['ledgers'];
  readonly clock: Clock;
  readonly dir: string;
  /** This machine's config. No step gets it. */
  readonly local?: LoadedConfig | undefined;
  /** This release backs the node up, so it must have stored all that a new machine needs. */
  readonly isFresh?: boolean | undefined;
  /** What a new machine needs besides the list's conditions. Read last, so that the data is tested in any case. */
  readonly needs?: readonly RunCondition[];
}

/** Takes the place of the node and its servers. It records its own work as timed steps. */
export interface TemporaryTarget {
  readonly verify?: () => Promise<void>;
  readonly apply: Run['apply'];
  /** Actions for steps that are otherwise left out, by id. */
  readonly actions?: Readonly<Record<string, () => Promise<void>>>;
}

const refuse = (): Promise<never> => Promise.reject(new TypeError('a restore test has no live node'));

/** It knows no node, deployment, secret or signing key, and cannot write to the vault. */
export function createTestContext(options: TestOptions, network: Context['config']['network']): Context {
  const path = (file: string): string => resolve(options.dir, file);
  const nowhere = { vault: { folder: 'no-vault', readOnly: true }, signing: { keyFile: 'no-key' } } as const;
  return {
    actor: 'a restore test',
    ledgers: options.ledgers,
    clock: options.clock,
    signal: options.signal ?? new AbortController().signal,
    childEnv: options.environment,
    testKey: options.decrypt,
    // The steps advise a person on files that a test discards.
    report: () => {},
    formatCommand: (argv) => argv.join(' '),
    access: { vault: options.vault.url },
    openVault: async () => viewVaultReadOnly(options.vault),
    readTrustedKeys: async () => [...options.publicKeys],
    findConfig: () => undefined,
    configFile: '',
    configText: '',
    config: { network, ...nowhere, encryption: 'none', timeZone: 'UTC', nodes: [] },
    secrets: { env: {}, secretsManager: refuse, readFile: refuse },
    path,
    resolvePath: path,
  };
}

/** Stands for `/` of the new machine. */
export const getTestRoot = ({ dir }: Pick<TestOptions, 'dir'>): string => join(dir, 'root');

/**
 * Takes a recovery's list through the recovery's loop, and adds what happens to `recorded`. A step or condition without
 * `test` is left out. The conditions of a step that is left out are still read: they say whether the node could start.
 */
export async function testSteps(
  list: readonly Step[],
  { ctx, target, recorded }: { ctx: Context; target: TemporaryTarget; recorded: DrillStep[] },
  options: TestOptions,
): Promise<void> {
  const root = getTestRoot(options);
  const runStep = createTimedStepRunner(recorded, options);
  const ran = new Set<string>();
  const unchecked = new Set<string>();
  const hasPassed = (): boolean => getOverallOutcome(recorded) === 'passed';
  const aimCondition = ({ id, title, remedy, read }: RunCondition): RunCondition => ({
    id,
    title,
    remedy,
    read: async (run) => {
      const { state, detail } = await read(run).catch((error: unknown) =>
        // No person has made what it reads, so the backup is at fault.
        error instanceof LedgerholdError && error.kind === 'usage' ? notDone(error.message) : Promise.reject(error),
      );
      if (state === 'not-done') throw new NeedMissing(title, detail?.replaceAll(root, ''));
      if (state === 'unknown') unchecked.add(id);
      return DONE;
    },
  });
  const aimStep = ({ id, title, action, test, requires = [] }: Step): Step => {
    const act = target.actions?.[id] ?? (test && (test.action ?? action));
    const aimed = { id, title, requires: requires.filter((each) => each.test === true).map(aimCondition) };
    if (typeof act !== 'function') return { ...aimed, action: async () => {} };
    return {
      ...aimed,
      alwaysActs: true,
      action: async (run) => {
        ran.add(id);
        const work = async () => ({ value: undefined, text: (await act(run)) ?? 'in a temporary folder' });
        await (test?.name === undefined ? work() : runStep(test.name, work, { kind: test.kind }));
      },
      // The loop stops where it would have to ask a person.
      check: async () => (hasPassed() ? DONE : cannotTell()),
    };
  };
  const { verify = refuse, apply } = target;
  const live = { execute: refuse, replaceClaims: refuse, backUp: refuse };
  const run: Run = { ctx, root, identity: undefined, notes: createNotes(), fenced: {}, verify, apply, ...live };
  const record = { steps: [] as RunRecord['steps'] } as RunRecord;
  const journal = {
    record,
    assertOwn: async () => {},
    save: async (change = {}) => void Object.assign(record, change),
  };
  try {
    const pending = await runSteps({ steps: list.map(aimStep) }, run, journal, { timeoutSeconds: 0 });
    // Such as an outage during a condition: a list that was not finished must not pass.
    if (pending !== undefined) await runStep(pending.step.id, () => Promise.reject(new TestStopped(pending.detail)));
    else for (const need of options.needs ?? []) await aimCondition(need).read(run);
  } catch (error) {
    if (!(error instanceof NeedMissing)) throw error;
    await runStep('check what a recovery needs', () => Promise.reject(error));
  }
  const leftOut = list.map(({ id }) => id).filter((id) => !ran.has(id));
  recorded.unshift(
    toCoverageStep({
      ran: [...ran],
      leftOut,
      ...(unchecked.size > 0 && { unchecked: [...unchecked] }),
    }),
  );
}
