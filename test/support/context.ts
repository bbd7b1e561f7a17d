import { resolve } from 'node:path';
import { loadConfig } from '#features/shared/config.ts';
import {
  type BaseContext,
  type Context,
  createContext,
  createVaultContext,
  type Environment,
  type ProgressEvent,
  type VaultAccess,
  type VaultContext,
} from '#features/shared/context.ts';
import { LEDGERS } from '#ledgers/table.ts';
import { readTestTime, toTestTime } from './clock.ts';

export interface TestContextOptions extends Partial<Pick<BaseContext, 'clock' | 'signal'>> {
  /** Has ledgerhold.yaml, if the context needs one. Paths of requests start here. */
  readonly cwd: string;
  readonly env?: Environment;
  /** Collects what the use case reports. */
  readonly events?: ProgressEvent[];
}

/** A context as a caller other than the command line would build it. */
export const createTestContext = ({
  cwd,
  env = process.env,
  events = [],
  ...ports
}: TestContextOptions): BaseContext => ({
  actor: 'tester',
  ledgers: LEDGERS,
  clock: ports.clock ?? { now: readTestTime },
  convertFileTime: toTestTime,
  signal: ports.signal ?? new AbortController().signal,
  childEnv: env,
  report: (event) => void events.push(event),
  resolvePath: (path) => resolve(cwd, path),
  formatCommand: (argv) => ['ledgerhold', ...argv].join(' '),
});

export async function loadTestContext(options: TestContextOptions, access: VaultAccess = {}): Promise<Context> {
  const base = createTestContext(options);
  return createContext(base, await loadConfig('ledgerhold.yaml', { cwd: options.cwd, env: base.childEnv }), access);
}

/** A context without a config. */
export const createTestVaultContext = (options: TestContextOptions, access: VaultAccess): VaultContext =>
  createVaultContext(createTestContext(options), access, () => undefined);
