import { cpSync, globSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect } from '@jest/globals';
import type { Coverage } from '#core/sets/drill.ts';
import { createTestKey, testRestore } from '#features/restore/drill/keyless-test.ts';
import { createContext } from '#features/shared/context.ts';
import { createAgeDecryption, generateAgeIdentity } from '#io/crypto/age.ts';
import { createTempFolder } from '../chain/geth.ts';
import { runCli } from '../cli/cli.ts';
import { loadTestContext } from '../context.ts';
import { generateKeys } from '../sets/toy-sets.ts';

const age = await generateAgeIdentity();
export const keys = generateKeys();
export const IDENTITY = ['--identity', 'identity.txt'];

export let cwd: string;
export let env: NodeJS.ProcessEnv;
export let stack: AsyncDisposableStack;
export const at = (path: string): string => join(cwd, path);
export const cli = async (...args: string[]) => (await runCli([...args, '--json'], { cwd, env })).json();

export function write(path: string, content: string | Buffer): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content, { mode: 0o600 });
}

export function remove(...paths: string[]): void {
  for (const path of paths) rmSync(path, { recursive: true, force: true });
}

export const removeFromVault = (pattern: string) => (): void => {
  const found = globSync(at(`vault/${pattern}`));
  expect(found).not.toEqual([]);
  remove(...found);
};

/** Each of these tests gets its own `cwd`, `env` and `stack`. */
export function describeNeeds(defineTests: () => void): void {
  describe('a need that a backup lacks fails the scheduled test as it fails the recovery', () => {
    beforeEach(async () => {
      stack = new AsyncDisposableStack();
      cwd = stack.use(await createTempFolder()).path;
      env = {
        PATH: process.env['PATH'],
        NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
        XDG_STATE_HOME: at('state'),
      };
      write(at('identity.txt'), age.identity);
      write(at('signing-key.pem'), keys.privateKey);
    });
    afterEach(() => stack.disposeAsync());

    defineTests();
  });
}

export async function backUp(node: object, top: object = {}): Promise<void> {
  remove(at('vault'), at('state'));
  const keyed = { encryption: { recipients: [age.recipient] }, signing: { keyFile: 'signing-key.pem' } };
  const config = { network: 'acme', vault: { folder: 'vault' }, ...keyed, ...top, nodes: [{ name: 'node', ...node }] };
  write(at('ledgerhold.yaml'), JSON.stringify(config));
  expect(await cli('backup')).toMatchObject({ code: 'SEALED' });
}

interface Site {
  /** How to take each need out of the backup. */
  readonly needs: Readonly<Record<string, () => unknown>>;
  readonly loseMachine: () => unknown;
  /** The step at which a recovery with all its needs waits for a person. */
  readonly goal: string;
  readonly args?: readonly string[];
  /** Its backups are not encrypted for the passing key of a test. */
  readonly isChain?: boolean;
  /** Default: all. */
  readonly routes?: readonly (keyof typeof ROUTES)[];
}

export const createKey = async (isChain = false) =>
  isChain ? createTestKey(await loadTestContext({ cwd, env })) : { decrypt: createAgeDecryption(age.identity) };

/** Each resolves to the outcome. */
export const ROUTES = {
  serve: async (isChain?: boolean) =>
    (await testRestore(await loadTestContext({ cwd, env }), { node: 'node', seq: 1, key: await createKey(isChain) }))
      .outcome,
  hand: async () => (await cli('restore', 'test', '--no-record', '--set', '1', ...IDENTITY))['outcome'],
  /** As in Fargate, its config has no nodes, and it has none of their files. */
  task: async (isChain?: boolean) => {
    const ctx = await loadTestContext({ cwd, env });
    const config = { ...ctx.config, encryption: 'none' as const, nodes: [] };
    const { configFile, path, secrets } = ctx;
    const task = createContext(ctx, { configFile, configText: '', config, path, secrets });
    return (await testRestore(task, { node: 'node', seq: 1, key: await createKey(isChain) })).outcome;
  },
};

export const listCovered = ({ ran, leftOut }: Coverage): string[] => [...ran, ...leftOut].sort();
export const listIds = (steps: unknown): string[] => (steps as { id: string }[]).map(({ id }) => id).sort();
export const readCoverages = (): Coverage[] =>
  globSync(at('vault/drills/node/*.json'))
    .sort()
    .map((file) => JSON.parse(JSON.parse(readFileSync(file, 'utf8')).steps[0].data));

/**
 * The tests run while the machine still has every file, and the recoveries when it is lost. Resolves to what the recorded
 * tests of the whole backup have covered, which must be the steps of its recovery.
 */
export async function expectSameVerdicts({
  needs,
  loseMachine,
  goal,
  args = [],
  isChain,
  routes = ['serve', 'hand', 'task'],
}: Site): Promise<Coverage[]> {
  let coverages: Coverage[] = [];
  let recovery: unknown;
  const rows = Object.entries<() => unknown>({ ...needs, nothing: () => {} });
  const verdicts: Record<string, { tests: unknown[]; recovers?: boolean }> = {};
  renameSync(at('vault'), at('whole'));
  for (const [need, takeOut] of rows) {
    cpSync(at('whole'), at('vault'), { recursive: true });
    await takeOut();
    // The recovery must not learn from the test's record.
    cpSync(at('vault'), at(`without ${need}`), { recursive: true });
    const tests = [];
    for (const route of routes) tests.push(await ROUTES[route](isChain));
    verdicts[need] = { tests };
    if (need === 'nothing') coverages = readCoverages();
    expect(globSync(at('vault/restores/*'))).toEqual([]);
    remove(at('vault'));
  }
  for (const [need] of rows) {
    await loseMachine();
    remove(
      at('vault'),
      at('state'),
      ...globSync(at('{restore-*,genesis-*,ledgerhold*,signing-key.pem,public-key.pem}')),
    );
    renameSync(at(`without ${need}`), at('vault'));
    await cli('init', '--vault', 'vault', '--public-key', await keys.signer.fingerprint(), ...IDENTITY);
    const { step, steps } = await cli('restore', 'run', '--fenced', '--set', '1', ...IDENTITY, ...args);
    recovery = steps;
    Object.assign(verdicts[need] ?? {}, { recovers: (step as { id: string } | undefined)?.id === goal });
  }
  expect(verdicts).toEqual({
    ...Object.fromEntries(
      Object.keys(needs).map((need) => [need, { tests: routes.map(() => 'failed'), recovers: false }]),
    ),
    nothing: { tests: routes.map(() => 'passed'), recovers: true },
  });
  expect(coverages).not.toEqual([]);
  for (const each of coverages) expect(listCovered(each)).toEqual(listIds(recovery));
  return coverages;
}
