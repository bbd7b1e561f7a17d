import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Dumper } from '../../features/backup/capture/database-capture.ts';
import { generateAgeIdentity } from '../../io/age.ts';
import { parseConnection } from '../../io/postgres/connection.ts';
import { dumpPglite, PLAIN_DUMP } from '../../io/postgres/dumps/pglite-dump.ts';
import { NoPostgresTools } from '../../io/postgres/tool-folder.ts';
import { createKeyFile } from '../../local/key-file-signer.ts';
import type { CliContext } from '../command.ts';
import { findAnvil } from './network/anvil.ts';
import { type DemoChain, startDemoChain } from './network/chain.ts';
import {
  APP_URL_VARIABLE,
  GENESIS_FILE,
  PARTICIPANT_URL_VARIABLE,
  renderDemoConfig,
  SECRET_VARIABLE,
} from './network/config.ts';
import {
  APP_DATABASE,
  type Engine,
  PARTICIPANT_DATABASE,
  type PgliteEngine,
  startPgliteEngine,
  startPostgresEngine,
} from './network/engines.ts';
import { type DemoNetwork, startDemoNetwork } from './network/network.ts';

/** The demo's folder, which is kept. Relative to the working directory. */
export const DEMO_FOLDER = '.ledgerhold/demo';
export const DEMO_FILES = {
  config: `${DEMO_FOLDER}/ledgerhold.yaml`,
  vault: `${DEMO_FOLDER}/vault`,
  publicKey: `${DEMO_FOLDER}/public-key.pem`,
  identity: `${DEMO_FOLDER}/identity.txt`,
} as const;

/** A running toy validator, a chain, and a config for their backup. */
export interface DemoWorld {
  readonly network: DemoNetwork;
  /** Undefined if npm has installed no node for it. */
  readonly chain?: DemoChain;
  /** The shell for verbs, with the demo's config and secrets. */
  readonly shell: CliContext;
  /** Used if there is no `pg_dump`. */
  readonly dumper?: Dumper;
  stop(): Promise<void>;
}

/** Enough to show progress, but not more than a minute in all. */
const LOAD = { postgres: { megabytes: 32, updatesPerSecond: 100 }, pglite: { megabytes: 1, updatesPerSecond: 50 } };

/** Replaces the files of an earlier demo. The caller stops the world. Without PostgreSQL it uses PGlite. */
export async function startDemoWorld(shell: CliContext, withoutPostgres: boolean): Promise<DemoWorld> {
  const folder = join(shell.cwd, DEMO_FOLDER);
  const recipient = await emptyFolder(shell, folder);
  const engine = withoutPostgres ? await startPgliteEngine() : await startEngine(shell);
  const network = await startDemoNetwork({ engine, ...LOAD[engine.kind], now: () => shell.clock.now() });
  let chain: DemoChain | undefined;
  const stop = async () => {
    try {
      await chain?.stop();
    } finally {
      await network.stop();
    }
  };
  try {
    chain = await startChain(shell, join(folder, GENESIS_FILE));
    await writeFile(join(shell.cwd, DEMO_FILES.config), renderDemoConfig(network, recipient, chain));
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    network,
    stop,
    shell: configured(shell, network),
    ...(chain && { chain }),
    ...(engine.kind === 'pglite' ? { dumper: pgliteDumper(engine, network) } : {}),
  };
}

/** Writes new keys for this demo. Resolves to the recipient. */
async function emptyFolder({ cwd }: CliContext, folder: string): Promise<string> {
  await rm(folder, { recursive: true, force: true });
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const { identity, recipient } = await generateAgeIdentity();
  await writeFile(join(cwd, DEMO_FILES.identity), `${identity}\n`, { mode: 0o600 });
  await writeFile(join(cwd, DEMO_FILES.publicKey), await createKeyFile(join(folder, 'signing-key.pem')));
  return recipient;
}

const configured = (shell: CliContext, network: DemoNetwork): CliContext => ({
  ...shell,
  flags: { ...shell.flags, config: DEMO_FILES.config },
  env: { ...shell.env, ...secretsOf(network) },
});

async function startChain({ signal }: CliContext, genesis: string): Promise<DemoChain | undefined> {
  const binary = findAnvil(import.meta.url);
  return binary === undefined ? undefined : startDemoChain({ binary, genesis, signal });
}

async function startEngine({ signal }: CliContext): Promise<Engine> {
  try {
    return await startPostgresEngine(signal);
  } catch (error) {
    if (error instanceof NoPostgresTools) return startPgliteEngine();
    throw error;
  }
}

function secretsOf({ engine, client }: DemoNetwork): Record<string, string> {
  // PGlite has no address. This one appears in receipts, and is never called.
  const url = (database: string) =>
    engine.kind === 'postgres' ? engine.server.url(database) : `postgres://demo@in-this-process/${database}`;
  return {
    [SECRET_VARIABLE]: client.clientSecret,
    [APP_URL_VARIABLE]: url(APP_DATABASE),
    [PARTICIPANT_URL_VARIABLE]: url(PARTICIPANT_DATABASE),
  };
}

const pgliteDumper = ({ app, participant }: PgliteEngine, { load }: DemoNetwork): Dumper => ({
  content: PLAIN_DUMP,
  does: (source) => `plain dump of ${parseConnection(source).database}, a PGlite in this process`,
  dump: (component, _source, options) =>
    load.runWhilePaused(() => dumpPglite(component === 'participant' ? participant : app, options)),
});
