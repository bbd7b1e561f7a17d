import { existsSync, realpathSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { BaseContext } from '#features/shared/context.ts';
import { UNFINISHED_SUFFIX } from '#io/system/replace-file.ts';
import type { Replica } from '../connect.ts';
import { tryReadDatabaseVars } from '../database-vars.ts';
import { describeFirstDifferingRow } from '../different-row.ts';
import { TargetAway } from '../errors.ts';
import { getVersionDelta } from '../log/decide.ts';
import { assertNodeStopped, mayNodeRun } from '../node-running.ts';
import {
  createSpoolMissingError,
  getSpoolFolder,
  isRecordedSpoolMissing,
  readSpooledRecords,
  readSpoolSummary,
} from '../plugin/spool.ts';
import { sendRecordsMissingFromReplica } from '../plugin/spooling.ts';
import { hasHotJournal } from '../read-database.ts';
import { lockFolderWithSocket } from '../replica/replica-folder.ts';
import { DatabaseUnusable } from '../restore/locked-database.ts';
import { OlderState } from '../restore/restore.ts';
import { readRuneKeys } from '../runes.ts';
import { unsealStoredRunes } from '../stored-runes.ts';
import type { Repair } from '../use-cases/json.ts';
import type { LocalNode } from '../use-cases/local-node.ts';
import { WAIT_FOR_PEERS_STEP } from '../use-cases/restore-steps.ts';
import { type DatabaseState, decideStart } from './decide.ts';
import {
  copyCommittedState,
  findProcessUsing,
  formatFileTime,
  inspectDatabase,
  replaceDatabase,
} from './local-database.ts';
import { diagnoseNodeRestoredElsewhere } from './restored-elsewhere.ts';

export interface StartupFindings {
  /** Each is a reason not to start lightningd. */
  readonly problems: readonly string[];
  /** The checks that could not be done now, one message each. */
  readonly open: readonly string[];
}

export interface Preparation extends Partial<StartupFindings> {
  readonly repair?: Repair;
  /** The node that the database belongs to, if that is known. */
  readonly nodeId?: string | undefined;
}

export interface PreparationRequest {
  /** Compares every row, even if the versions are equal. */
  readonly rows: boolean;
  readonly waitMs: number;
  /** Whether nothing else forbids this node's start, so that its database may be replaced. */
  readonly mayRepair: (nodeId: string | undefined) => boolean;
}

/** A crash costs at most two versions: the commit that a power cut undoes, and the change after it. */
const MAX_CRASH_LAG = 2;
const RETRY_MS = 1000;
const NODE_RUNS =
  'lightningd is running or may be, so its database was not checked: `ledgerhold lightning status` says whether it is replicated';

interface Inspection {
  /** The database, with symbolic links resolved. */
  readonly file: string;
  /** The database itself, or its copy if it has a journal. */
  readonly readable: string;
  readonly state: DatabaseState;
  /** A free path on the database's disk. Undefined while lightningd runs. */
  readonly download: string | undefined;
}

/** Compares the node's database with its replica and spool, and replaces it if they have a newer or sounder one. */
export async function prepareDatabase(
  ctx: BaseContext,
  node: LocalNode,
  request: PreparationRequest,
): Promise<Preparation> {
  const file = existsSync(node.database) ? realpathSync(node.database) : node.database;
  if (request.rows) await assertNodeStopped(node);
  if (await mayNodeRun(node)) {
    // Reads only the version: a long read would overlap a commit.
    const version = tryReadDatabaseVars(file)?.version;
    if (version === undefined) return { open: [NODE_RUNS] };
    const state = { kind: 'sound', version } as const;
    return compareWithReplica(ctx, node, { file, readable: file, state, download: undefined }, request);
  }
  const work = file + UNFINISHED_SUFFIX;
  const lock = await lockFolderWithSocket(node.folder, 'check');
  try {
    await rm(work, { recursive: true, force: true });
    if (existsSync(file)) await mkdir(work, { mode: 0o700 });
    const readable = hasHotJournal(file) ? join(work, 'rolled-back') : file;
    if (readable !== file) await copyCommittedState(file, readable);
    const database = { file, readable, state: inspectDatabase(readable, request.rows), download: join(work, 'newest') };
    return await compareWithReplica(ctx, node, database, request);
  } finally {
    await rm(work, { recursive: true, force: true });
    lock.close();
  }
}

async function compareWithReplica(
  ctx: BaseContext,
  node: LocalNode,
  database: Inspection,
  { rows, waitMs, mayRepair }: PreparationRequest,
): Promise<Preparation> {
  const { state, readable, download } = database;
  const spool = getSpoolFolder(node.folder, node.settings.node);
  const spooled = readSpoolSummary(spool)?.versions;
  const connected = await connectUntilDeadline(ctx, node, waitMs);
  if (connected instanceof TargetAway) return judgeWithoutReplica(database, connected);
  await using replica = connected;
  const ownId = tryReadDatabaseVars(readable)?.nodeId;
  await replica.report({ nodeId: ownId });
  const status = await replica.status();
  const { lease } = node.settings;
  if (status.lease > lease)
    return { problems: [await diagnoseNodeRestoredElsewhere(replica, lease, state.version, spooled?.newest)] };
  const nodeId = ownId ?? (state.kind === 'missing' ? undefined : status.nodeId);
  const decision = decideStart(state, status, spooled);
  // lightningd will not be started, so the plugin cannot report this version.
  if (decision.kind === 'refuse') await replica.report({ version: decision.reached });
  if (isRecordedSpoolMissing(spool, status)) throw createSpoolMissingError(spool);
  if (decision.kind === 'refuse') return { nodeId, problems: [decision.problem] };
  if (download === undefined) return { nodeId, open: [NODE_RUNS] };
  if (!mayRepair(nodeId)) return { nodeId };
  if (decision.kind === 'repair') return { nodeId, repair: await repair(ctx, node, database, download, decision) };
  // An old file beside the journal of a newer one has the newer version, but not its rows.
  const mustCompareRows =
    state.kind === 'sound' && (rows || readable !== database.file) && status.version !== undefined;
  const problems = mustCompareRows ? await compareRows(node, readable, download) : [];
  if (problems.length === 0) unsealRemainingRunes(node, database);
  return { nodeId, problems };
}

/** A restore by hand may have come before `hsm_secret`. It has already said which runes it has left sealed. */
function unsealRemainingRunes({ folder, settings }: LocalNode, { file, state }: Inspection): void {
  if (state.kind === 'sound' && findProcessUsing(file) === undefined)
    unsealStoredRunes(file, readRuneKeys(folder, settings.key));
}

/** Resolves to the error if the replica stays unreachable. Rejects if waiting cannot help, as with a wrong pin. */
async function connectUntilDeadline(ctx: BaseContext, node: LocalNode, waitMs: number): Promise<Replica | TargetAway> {
  const deadline = performance.now() + waitMs;
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await node.connect();
    } catch (error) {
      if (!(error instanceof TargetAway)) throw error;
      if (performance.now() >= deadline) return error;
      if (attempt === 1)
        ctx.report({ type: 'progress', message: `Waiting up to ${waitMs / 1000} s: ${error.message}` });
      await sleep(RETRY_MS, undefined, { signal: ctx.signal });
    }
  }
}

/** A closed, sound database may start, because the plugin waits for the replica, which refuses an old one. */
function judgeWithoutReplica({ file, readable, state }: Inspection, { message }: TargetAway): Preparation {
  const step = 'Start the replica, and run this again';
  if (state.kind === 'damaged') return { problems: [`${file} is damaged (${state.why}), and ${message}. ${step}`] };
  if (readable === file)
    return { open: [`whether the database is current, because ${message}. lightningd will wait for it`] };
  const risk = 'lightningd would undo its last change, which a peer may have seen';
  return { problems: [`${file} was not closed cleanly, and ${message}: ${risk}. ${step}`] };
}

/** Sends the spool's changes to the replica, and downloads its database. Rejects while another node is connected. */
async function downloadNewest(node: LocalNode, to: string): Promise<number> {
  const spool = getSpoolFolder(node.folder, node.settings.node);
  await using replica = await node.connect(node.settings.lease);
  if (readSpoolSummary(spool)?.versions !== undefined)
    await sendRecordsMissingFromReplica(readSpooledRecords(spool), replica);
  return (await replica.download(to)).version;
}

async function repair(
  ctx: BaseContext,
  node: LocalNode,
  { file, state }: Inspection,
  download: string,
  { reason, version: expected }: { readonly reason: string; readonly version: number },
): Promise<Repair> {
  ctx.report({ type: 'progress', message: `Fetching version ${expected} from the replica: ${reason}` });
  const version = await downloadNewest(node, download);
  if (getVersionDelta(expected, version) < 0) throw new OlderState(version, expected);
  const runes = unsealStoredRunes(download, readRuneKeys(node.folder, node.settings.key));
  const pid = findProcessUsing(file);
  if (pid !== undefined) throw new DatabaseUnusable(file, `process ${pid} has it open, so it cannot be replaced`);
  const isCrash = state.kind === 'sound' && getVersionDelta(state.version, version) <= MAX_CRASH_LAG;
  // Each crash replaces the file of the one before, or they would fill the disk. Any other file is kept for good.
  const kept = `${file}.old-${isCrash ? 'crash' : formatFileTime(ctx.clock.now())}`;
  const isKept = await replaceDatabase(file, download, kept);
  const warnings = isCrash ? runes.warnings : [WAIT_FOR_PEERS_STEP, ...runes.warnings];
  return { file, reason, version, kept: isKept ? kept : null, warnings };
}

async function compareRows(node: LocalNode, file: string, download: string): Promise<string[]> {
  const version = await downloadNewest(node, download);
  const row = describeFirstDifferingRow(file, download);
  if (row === undefined) return [];
  return [
    `the database has version ${version}, but differs from the replica's in ${row}. It may be an old file with the journal of a newer one: move both away, and run \`ledgerhold lightning restore\``,
  ];
}
