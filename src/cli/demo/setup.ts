import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { getMemberPrefix } from '#core/names.ts';
import { DAY_MS } from '#core/time/day.ts';
import type { Dumper } from '#features/backup/capture/database-capture.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { dumpPglite, PLAIN_DUMP } from '#io/postgres/dumps/pglite-dump.ts';
import { NoPostgresTools } from '#io/postgres/tool-folder.ts';
import { IDENTITY_COPIES_FILE } from '#local/keys/identity-files.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import type { CliContext } from '../command.ts';
import { findCancunCapableGeth } from './geth.ts';
import { findAnvilBinary } from './network/anvil.ts';
import { type DemoChain, startDemoChain } from './network/chain.ts';
import {
  APP_URL_VARIABLE,
  DEMO_NETWORK,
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

export const getMemberFolder = (member: string): string => `${DEMO_FOLDER}/members/${member}`;

/** The folder of a member's files: a vault of its own. */
export const getMemberVaultFolder = (member: string): string =>
  `${getMemberFolder(member)}/${getMemberPrefix(DEMO_NETWORK, member)}`;

/** A running toy validator, a chain, and a config for their backup. */
export interface DemoSetup {
  readonly network: DemoNetwork;
  /** Undefined if the anvil package is not installed. */
  readonly chain?: DemoChain;
  /** The context for commands, with the demo's config and secrets. */
  readonly cli: CliContext;
  /** For the chain's restore test. Undefined if it is not installed. */
  readonly geth: string | undefined;
  /** Used if there is no `pg_dump`. */
  readonly dumper?: Dumper;
  /** Sets back the clock of the nodes and of `cli`. It starts `HISTORY_DAYS` ago. */
  setDaysAgo(days: number): void;
  stop(): Promise<void>;
}

const RETENTION_LINE = 'retention: { daily: 14, history: 7 years }\n';

export const HISTORY_DAYS = 7;

/** The toy validator's size and write rate: small, because it is backed up for every day of the history. */
const LOAD = { megabytes: 1, updatesPerSecond: 25 };

/** Starts the toy validator and the chain, on PGlite if PostgreSQL is missing. Deletes an earlier demo's files. */
export async function startDemo(cli: CliContext, withoutPostgres: boolean): Promise<DemoSetup> {
  const folder = join(cli.cwd, DEMO_FOLDER);
  const recipient = await resetDemoFolderWithNewKeys(cli, folder);
  const geth = await findCancunCapableGeth(cli);
  const engine = withoutPostgres ? await startPgliteEngine() : await startAvailablePostgres(cli);
  let daysAgo = HISTORY_DAYS;
  const clock = { now: () => new Date(cli.clock.now().getTime() - daysAgo * DAY_MS) };
  const network = await startDemoNetwork({ engine, ...LOAD, now: clock.now });
  let chain: DemoChain | undefined;
  const stop = async () => {
    try {
      await chain?.stop();
    } finally {
      await network.stop();
    }
  };
  try {
    const binary = findAnvilBinary(import.meta.url);
    if (binary !== undefined)
      chain = await startDemoChain({ binary, genesis: join(folder, GENESIS_FILE), signal: cli.signal });
    const config = renderDemoConfig(network, recipient, chain);
    await writeFile(join(cli.cwd, DEMO_FILES.config), config + RETENTION_LINE);
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    network,
    stop,
    setDaysAgo: (days) => {
      daysAgo = days;
    },
    cli: withDemoConfig({ ...cli, clock }, network),
    geth,
    ...(chain && { chain }),
    ...(engine.kind === 'pglite' ? { dumper: createPgliteDumper(engine, network) } : {}),
  };
}

/** Empties the demo's folder and generates new keys in it. Resolves to the age recipient. */
async function resetDemoFolderWithNewKeys({ cwd }: CliContext, folder: string): Promise<string> {
  await rm(folder, { recursive: true, force: true });
  // With a state folder beside its config, the demo leaves nothing in the user's home.
  await mkdir(join(folder, '.ledgerhold'), { recursive: true, mode: 0o700 });
  const { identity, recipient } = await generateAgeIdentity();
  await writeFile(join(cwd, DEMO_FILES.identity), `${identity}\n`, { mode: 0o600 });
  // The demo's key needs no offline copy.
  await writeFile(join(folder, '.ledgerhold', IDENTITY_COPIES_FILE), JSON.stringify([recipient]));
  await writeFile(join(cwd, DEMO_FILES.publicKey), await generateSigningKeyFile(join(folder, 'signing-key.pem')));
  return recipient;
}

const withDemoConfig = (cli: CliContext, network: DemoNetwork): CliContext => ({
  ...cli,
  flags: { ...cli.flags, config: DEMO_FILES.config },
  env: { ...cli.env, ...buildSecretVariables(network) },
});

async function startAvailablePostgres({ signal }: CliContext): Promise<Engine> {
  try {
    return await startPostgresEngine(signal);
  } catch (error) {
    if (error instanceof NoPostgresTools) return startPgliteEngine();
    throw error;
  }
}

function buildSecretVariables({ engine, client }: DemoNetwork): Record<string, string> {
  // PGlite has no URL. The placeholder URL appears in receipts, and is never connected to.
  const getDatabaseUrl = (database: string) =>
    engine.kind === 'postgres' ? engine.server.url(database) : `postgres://demo@in-this-process/${database}`;
  return {
    [SECRET_VARIABLE]: client.clientSecret,
    [APP_URL_VARIABLE]: getDatabaseUrl(APP_DATABASE),
    [PARTICIPANT_URL_VARIABLE]: getDatabaseUrl(PARTICIPANT_DATABASE),
  };
}

const createPgliteDumper = ({ app, participant }: PgliteEngine, { load }: DemoNetwork): Dumper => ({
  content: PLAIN_DUMP,
  describe: (source) => `plain dump of ${parseConnection(source).database}, a PGlite in this process`,
  dump: (component, _source, options) =>
    load.runWhilePaused(() => dumpPglite(component === 'participant' ? participant : app, options)),
});
