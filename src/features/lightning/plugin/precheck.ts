import { existsSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { getErrorMessage } from '../../../core/errors.ts';
import { connectReplica, type Replica } from '../connect.ts';
import { tryReadVersionAndNodeId } from '../database-vars.ts';
import { TargetAway, WriteRefused } from '../errors.ts';
import { getVersionDelta } from '../log/decide.ts';
import {
  getDatabasePath,
  getLastOptionValue,
  type LightningdConfig,
  type LightningdOption,
} from './lightningd-config.ts';
import { type PluginStart, startPluginAndFindProblem } from './probe.ts';
import { type PluginSettings, readSettings } from './settings.ts';
import { getSpoolFolder, readSpoolSummary, type SpoolInfo } from './spool.ts';

export interface PrecheckResult {
  /** Each is a reason not to start lightningd. */
  readonly problems: readonly string[];
  /** The checks that could not be done now, one message each. The plugin does them before the first write. */
  readonly open: readonly string[];
  /** The node that the database belongs to, if that is known. */
  readonly nodeId?: string | undefined;
}

const isLedgerholdPlugin = ({ value }: LightningdOption): boolean =>
  /^ledgerhold-lightning-plugin(\.js)?$/.test(basename(value));

/** Checks that lightningd, started with this config and environment, has the newest database and replicates it. */
export async function checkPluginAndDatabaseBeforeStart(
  config: LightningdConfig,
  env: PluginStart['env'],
): Promise<PrecheckResult> {
  const problems = [...(await findPluginProblems(config, env)), ...listPostgresWalletProblems(config.options)];
  const compared = await readSettings(config.folder)
    .then((settings) => checkDatabaseAgainstReplica(settings, config))
    .catch((error: unknown): PrecheckResult => {
      const remedy = error instanceof WriteRefused ? `. ${error.remedy.replace(/\.$/, '')}` : '';
      return { problems: [getErrorMessage(error) + remedy], open: [] };
    });
  const nodeId = tryReadVersionAndNodeId(getDatabasePath(config))?.nodeId ?? compared.nodeId;
  return { problems: [...problems, ...compared.problems], open: compared.open, nodeId };
}

const describeOptionSource = ({ location }: LightningdOption): string => location ?? 'the command line';

/**
 * Whether the `clear-plugins` option at this index may remove our plugin: it removes all plugins listed before it.
 * lightningd versions differ in whether they read the command line before the config files.
 */
function mayClearPluginsOptionRemoveLedgerhold(
  options: readonly LightningdOption[],
  clearPluginsIndex: number,
): boolean {
  const isGiven = options[clearPluginsIndex]?.location === undefined;
  const isAddedAfterClearPlugins = ({ name, location }: LightningdOption, optionIndex: number) =>
    name === 'important-plugin' && optionIndex > clearPluginsIndex && (location === undefined) === isGiven;
  return !options.some((option, own) => isLedgerholdPlugin(option) && isAddedAfterClearPlugins(option, own));
}

async function findPluginProblems({ options, folder }: LightningdConfig, env: PluginStart['env']): Promise<string[]> {
  const pluginOptions = options.filter(isLedgerholdPlugin);
  const important = pluginOptions.find(({ name }) => name === 'important-plugin');
  const disabled = pluginOptions.find(({ name }) => name === 'disable-plugin');
  if (disabled !== undefined) return [`${describeOptionSource(disabled)} disables the plugin`];
  if (important === undefined) {
    return pluginOptions.some(({ name }) => name === 'plugin')
      ? [
          'the config has the plugin as `plugin=`, so lightningd continues without it if it exits: write `important-plugin=`',
        ]
      : ['the config has no line `important-plugin=` with the plugin: `ledgerhold lightning setup` prints it'];
  }
  const cleared = options.find(
    (option, at) => option.name === 'clear-plugins' && mayClearPluginsOptionRemoveLedgerhold(options, at),
  );
  if (cleared !== undefined) {
    return [
      `${describeOptionSource(cleared)} has \`clear-plugins\`, which removes the plugin: write \`important-plugin=\` after it`,
    ];
  }
  // Before the first `setup` there is no folder to start the plugin in. That problem is reported separately.
  if (!existsSync(folder)) return [];
  const problem = await startPluginAndFindProblem(resolve(folder, important.value), { cwd: folder, env });
  return problem === undefined ? [] : [problem];
}

function listPostgresWalletProblems(options: readonly LightningdOption[]): string[] {
  return getLastOptionValue(options, 'wallet')?.startsWith('postgres') === true
    ? ['the database is in PostgreSQL, and lightningd does not say what it changes there: replicate it synchronously']
    : [];
}

async function checkDatabaseAgainstReplica(
  { replica, ...own }: PluginSettings,
  config: LightningdConfig,
): Promise<PrecheckResult> {
  if (replica === undefined) return { problems: ['the settings of the plugin name no replica yet'], open: [] };
  let connection: Replica | undefined;
  try {
    connection = await connectReplica({ ...replica, ...own, lease: 0, timeoutMs: 5000 });
    const { lease, nodeId } = await connection.status();
    const database = getDatabasePath(config);
    const vars = existsSync(database) ? tryReadVersionAndNodeId(database) : { version: 0, nodeId: undefined };
    await connection.report({ nodeId: vars?.nodeId });
    const spool = getSpoolFolder(config.folder, own.node);
    if (lease > own.lease)
      return { problems: [await diagnoseNodeRestoredElsewhere(connection, own.lease, vars?.version, spool)], open: [] };
    if (vars === undefined) {
      const later = `${database} was not closed, so only its version is compared, when lightningd has opened it. If the file was copied or moved, run \`ledgerhold lightning snapshot\` first: it compares every row`;
      return { problems: [], open: [later], nodeId };
    }
    const problem = await findAndReportVersionMismatch(connection, vars.version, spool);
    return { problems: problem === undefined ? [] : [problem], open: [] };
  } catch (error) {
    // Only an unreachable replica is tolerated: waiting would not fix a wrong pin, for example.
    if (!(error instanceof TargetAway)) throw error;
    return { problems: [], open: [`${error.message}. lightningd will wait for it`] };
  } finally {
    await connection?.close();
  }
}

/** Describes the problem of a node whose lease was taken over by a restore. */
async function diagnoseNodeRestoredElsewhere(
  replica: Replica,
  ownLease: number,
  localDatabaseVersion: number | undefined,
  spoolFolder: string,
): Promise<string> {
  const problem = 'this node was restored on another machine';
  const spooled = readSpooledVersions(spoolFolder)?.newest;
  const { lease, version: stored, restoredVersion } = await replica.status();
  // A restore uploads the spooled writes after it takes the lease, so `restoredVersion` does not include them.
  const isTaken = spooled !== undefined && getVersionDelta(spooled, stored ?? 0) >= 0;
  const restored = isTaken ? spooled : restoredVersion;
  if (
    localDatabaseVersion === undefined ||
    restored === undefined ||
    getVersionDelta(restored, localDatabaseVersion) <= 0
  )
    return problem;
  const ahead = `${problem}, with version ${restored}, and this database has version ${localDatabaseVersion}. Keep it: the restored node has an old state`;
  // If the restored node has already run, the two databases have diverged, and neither has all changes.
  if (stored !== restored || lease !== ownLease + 1) return `${ahead}, and must close no channel itself`;
  await replica.report({ version: localDatabaseVersion });
  return `${ahead}, and has not run yet. Replace the restored database with this one, and run \`ledgerhold lightning snapshot\` there`;
}

/** Resolves to the problem, if any. A killed node may be one write behind the replica or its spool. */
async function findAndReportVersionMismatch(
  replica: Replica,
  localDatabaseVersion: number,
  spoolFolder: string,
): Promise<string | undefined> {
  const spooled = readSpooledVersions(spoolFolder);
  const { version: stored, newerVersion } = await replica.status();
  if (newerVersion !== undefined && getVersionDelta(localDatabaseVersion, newerVersion) > 0)
    return `the database is old: it has version ${localDatabaseVersion}, and the node has reached version ${newerVersion}, which the replica lacks, too. Never start it: find the newest database`;
  // A spool counts only if it continues from the replica's version without a gap.
  const isSpooled =
    spooled !== undefined &&
    getVersionDelta(stored ?? 0, spooled.first) <= 1 &&
    getVersionDelta(stored ?? 0, spooled.newest) > 0;
  const newest = isSpooled ? spooled.newest : stored;
  const source = isSpooled ? 'its spool' : 'the replica';
  const missing = getVersionDelta(localDatabaseVersion, newest ?? 0);
  if (missing > 1)
    return `the database is old: it has version ${localDatabaseVersion}, and ${source} ${newest}. Never start it: restore the newest one with \`ledgerhold lightning restore\``;
  if (missing >= 0) return undefined;
  // Tells the replica the database's version now: lightningd will not be started, so the plugin cannot report it.
  await replica.report({ version: localDatabaseVersion });
  return `the database has version ${localDatabaseVersion}, and ${source} ${newest ?? 'nothing of it'}: give it the whole database with \`ledgerhold lightning snapshot\``;
}

/** Reads the spool's version range. Throws a plain `Error`, not `TargetAway`, so that a failure blocks the start. */
function readSpooledVersions(spoolFolder: string): SpoolInfo['versions'] {
  try {
    return readSpoolSummary(spoolFolder)?.versions;
  } catch (cause) {
    throw new Error(getErrorMessage(cause), { cause });
  }
}
