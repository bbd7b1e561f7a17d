import { existsSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { messageOf } from '../../../core/errors.ts';
import { connectReplica, type Replica } from '../connect.ts';
import { readDatabaseVars } from '../database-vars.ts';
import { TargetAway, WriteRefused } from '../errors.ts';
import { versionsBetween } from '../log/decide.ts';
import { databaseOf, type LightningdConfig, type LightningdOption, last } from './lightningd-config.ts';
import { type PluginStart, probePlugin } from './probe.ts';
import { type PluginSettings, readSettings } from './settings.ts';
import { lookAtSpool, type Spooled, spoolFolder } from './spool.ts';

export interface Precheck {
  /** Each is a reason not to start lightningd. */
  readonly problems: readonly string[];
  /** What could not be checked now. The plugin checks it before the first change. */
  readonly open: readonly string[];
  /** The node that the database belongs to, if that is known. */
  readonly nodeId?: string | undefined;
}

const isOurs = ({ value }: LightningdOption): boolean => /^ledgerhold-lightning-plugin(\.js)?$/.test(basename(value));

/** Whether lightningd, started with this config and environment, has every change of its newest database on the replica. */
export async function precheck(config: LightningdConfig, env: PluginStart['env']): Promise<Precheck> {
  const problems = [...(await pluginProblems(config, env)), ...walletProblems(config.options)];
  const compared = await readSettings(config.folder)
    .then((settings) => compare(settings, config))
    .catch((error: unknown): Precheck => {
      const remedy = error instanceof WriteRefused ? `. ${error.remedy.replace(/\.$/, '')}` : '';
      return { problems: [messageOf(error) + remedy], open: [] };
    });
  const nodeId = readDatabaseVars(databaseOf(config))?.nodeId ?? compared.nodeId;
  return { problems: [...problems, ...compared.problems], open: compared.open, nodeId };
}

const placeOf = ({ place }: LightningdOption): string => place ?? 'the command line';

/**
 * Whether the option at this place may remove our plugin: it removes all that are named before it. Versions of lightningd differ in
 * whether the command line comes before the files.
 */
function clears(options: readonly LightningdOption[], at: number): boolean {
  const isGiven = options[at]?.place === undefined;
  const stays = ({ name, place }: LightningdOption, own: number) =>
    name === 'important-plugin' && own > at && (place === undefined) === isGiven;
  return !options.some((option, own) => isOurs(option) && stays(option, own));
}

async function pluginProblems({ options, folder }: LightningdConfig, env: PluginStart['env']): Promise<string[]> {
  const ours = options.filter(isOurs);
  const important = ours.find(({ name }) => name === 'important-plugin');
  const disabled = ours.find(({ name }) => name === 'disable-plugin');
  if (disabled !== undefined) return [`${placeOf(disabled)} disables the plugin`];
  if (important === undefined) {
    return ours.some(({ name }) => name === 'plugin')
      ? [
          'the config has the plugin as `plugin=`, so lightningd goes on without it if it ends: write `important-plugin=`',
        ]
      : ['the config has no line `important-plugin=` with the plugin: `ledgerhold lightning setup` prints it'];
  }
  const cleared = options.find((option, at) => option.name === 'clear-plugins' && clears(options, at));
  if (cleared !== undefined) {
    return [
      `${placeOf(cleared)} has \`clear-plugins\`, which removes the plugin: write \`important-plugin=\` after it`,
    ];
  }
  // Before the first `setup` there is no folder to start it in, which is a problem of its own.
  if (!existsSync(folder)) return [];
  const problem = await probePlugin(resolve(folder, important.value), { cwd: folder, env });
  return problem === undefined ? [] : [problem];
}

function walletProblems(options: readonly LightningdOption[]): string[] {
  return last(options, 'wallet')?.startsWith('postgres') === true
    ? ['the database is in PostgreSQL, and lightningd does not say what it changes there: replicate it synchronously']
    : [];
}

async function compare({ replica, ...own }: PluginSettings, config: LightningdConfig): Promise<Precheck> {
  if (replica === undefined) return { problems: ['the settings of the plugin name no replica yet'], open: [] };
  let connection: Replica | undefined;
  try {
    connection = await connectReplica({ ...replica, ...own, lease: 0, patience: 5000 });
    const { lease, nodeId } = await connection.status();
    const database = databaseOf(config);
    const vars = existsSync(database) ? readDatabaseVars(database) : { version: 0, nodeId: undefined };
    await connection.report({ nodeId: vars?.nodeId });
    const spool = spoolFolder(config.folder, own.node);
    if (lease > own.lease)
      return { problems: [await compareWithRestored(connection, own.lease, vars?.version, spool)], open: [] };
    if (vars === undefined) {
      const later = `${database} was not closed, so only its version is compared, when lightningd has opened it. If the file was copied or moved, run \`ledgerhold lightning snapshot\` first: it compares every row`;
      return { problems: [], open: [later], nodeId };
    }
    const problem = await compareVersions(connection, vars.version, spool);
    return { problems: problem === undefined ? [] : [problem], open: [] };
  } catch (error) {
    // Waiting does not change a wrong pin.
    if (!(error instanceof TargetAway)) throw error;
    return { problems: [], open: [`${error.message}. lightningd will wait for it`] };
  } finally {
    await connection?.close();
  }
}

/** Resolves to the problem of a node that has lost its lease. */
async function compareWithRestored(
  replica: Replica,
  ownLease: number,
  version: number | undefined,
  spool: string,
): Promise<string> {
  const problem = 'this node was restored on another machine';
  const spooled = readSpooledVersions(spool)?.newest;
  const { lease, version: stored, restoredVersion } = await replica.status();
  // A restore takes the changes of the spool after the lease.
  const isTaken = spooled !== undefined && versionsBetween(spooled, stored ?? 0) >= 0;
  const restored = isTaken ? spooled : restoredVersion;
  if (version === undefined || restored === undefined || versionsBetween(restored, version) <= 0) return problem;
  const ahead = `${problem}, with version ${restored}, and this database has version ${version}. Keep it: the restored node has an old state`;
  // Once a restored node has run, neither database has all changes.
  if (stored !== restored || lease !== ownLease + 1) return `${ahead}, and must close no channel itself`;
  await replica.report({ version });
  return `${ahead}, and has not run yet. Put this database in the place of the restored one, and run \`ledgerhold lightning snapshot\` there`;
}

/** Resolves to the problem, if there is one. A node that was killed may have one change less than the replica, or than its spool. */
async function compareVersions(replica: Replica, version: number, spool: string): Promise<string | undefined> {
  const spooled = readSpooledVersions(spool);
  const { version: stored, newerVersion } = await replica.status();
  if (newerVersion !== undefined && versionsBetween(version, newerVersion) > 0)
    return `the database is old: it has version ${version}, and the node has reached version ${newerVersion}, which the replica lacks, too. Never start it: find the newest database`;
  // A spool counts only if it follows what the replica has.
  const isSpooled =
    spooled !== undefined &&
    versionsBetween(stored ?? 0, spooled.first) <= 1 &&
    versionsBetween(stored ?? 0, spooled.newest) > 0;
  const newest = isSpooled ? spooled.newest : stored;
  const place = isSpooled ? 'its spool' : 'the replica';
  const missing = versionsBetween(version, newest ?? 0);
  if (missing > 1)
    return `the database is old: it has version ${version}, and ${place} ${newest}. Never start it: restore the newest one with \`ledgerhold lightning restore\``;
  if (missing >= 0) return undefined;
  // lightningd does not start after this, so the replica would never hear of that version.
  await replica.report({ version });
  return `the database has version ${version}, and ${place} ${newest ?? 'nothing of it'}: give it the whole database with \`ledgerhold lightning snapshot\``;
}

/** A spool that cannot be read is a problem, unlike a replica that is away. */
function readSpooledVersions(spool: string): Spooled['versions'] {
  try {
    return lookAtSpool(spool)?.versions;
  } catch (cause) {
    throw new Error(messageOf(cause), { cause });
  }
}
