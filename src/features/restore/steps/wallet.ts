import { existsSync } from 'node:fs';
import { lstat, mkdir, readdir, realpath, rename } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { Readable } from 'node:stream';
import { getErrorMessage } from '#core/errors.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { guardSteps } from '#core/restore/steps.ts';
import type { FileAccess } from '#core/storage/file-access.ts';
import { confinePath } from '#io/system/confine-path.ts';
import { type AccessByPath, applyAccess, findStats } from '#io/system/file-access.ts';
import { matchOwnerOfParent } from '#local/state/state-folder.ts';
import { FileNotWritten } from '../../shared/system/new-file.ts';
import type { PlannedSet, Recovery, RunCondition, RunState, StepSource } from '../contracts/recovery.ts';
import { type RecoveredNode, readPlannedSet, resolveRecoveredNode } from '../deployment/node.ts';
import { writeSecretFile } from '../shared/secret-files.ts';
import { openComponentArtifact } from '../survey/open-component.ts';
import { buildBackupSteps } from './backups.ts';
import { buildPlanSteps, type VerifyTarget } from './data.ts';
import { summarizeNode } from './summary.ts';

/** A ledger's own steps, which come between the pause of the backups and the new backup. */
export type WalletRecovery = (
  source: StepSource,
  set: PlannedSet,
  node: RecoveredNode,
) => Partial<Recovery> &
  Pick<Recovery, 'steps'> & {
    readonly verify: VerifyTarget;
    /** What "Recovered" means. */
    readonly recovered: readonly RunCondition[];
  };

/** The recovery of a node whose backup has keys and files, and no database. */
export async function buildWalletRecovery(
  source: StepSource,
  plan: RestorePlan,
  file: string,
  build: WalletRecovery,
): Promise<Recovery> {
  const set = await readPlannedSet(source.vault, plan, file);
  const node = await resolveRecoveredNode(source, plan.network, {
    name: plan.node,
    parts: plan.components,
    sets: [set],
  });
  const { pause, resume } = await buildBackupSteps(source, plan, [plan.node]);
  const { verify, recovered, ...own } = build(source, set, node);
  const summary = summarizeNode(set, source.ctx.clock.now());
  const steps = [...buildPlanSteps(source, [set], verify), pause, ...own.steps, ...guardSteps(recovered, resume)];
  return { nodes: [plan.node], summary, facts: [], loses: plan.loses, after: plan.after, ...own, steps };
}

export const hasPart = ({ manifest }: PlannedSet, name: string): boolean =>
  manifest.components.some(({ component }) => component === name);

export const openPart = async (
  { ctx, identity }: RunState,
  { plan }: PlannedSet,
  name: string,
): Promise<AsyncIterable<Uint8Array>> =>
  (await openComponentArtifact(ctx, { set: plan.set, ...(identity !== undefined && { identity }) }, name)).bytes;

const partsBySet = new WeakMap<RestorePlan, Map<string, Buffer>>();

/** Verifies and decrypts a small part once, however often its step is repeated. */
export async function readPart(run: RunState, set: PlannedSet, name: string): Promise<Buffer> {
  const parts = partsBySet.get(set.plan) ?? new Map<string, Buffer>();
  const bytes = parts.get(name) ?? Buffer.concat(await Array.fromAsync(await openPart(run, set, name)));
  partsBySet.set(set.plan, parts.set(name, bytes));
  return bytes;
}

/** Never replaces a file: a person may have adapted it to this machine. */
export async function writeMissingFiles(
  { ctx, root }: RunState,
  folder: string,
  files: Readonly<Record<string, string | Buffer>>,
): Promise<void> {
  for (const [name, content] of Object.entries(files)) {
    const path = confinePath(root, resolve(folder, name));
    if (existsSync(path)) continue;
    try {
      await mkdir(dirname(path), { recursive: true, mode: 0o700 });
      await writeSecretFile(path, Readable.from([Buffer.from(content)]), ctx.signal);
      await matchOwnerOfParent(path);
    } catch (cause) {
      throw new FileNotWritten(getErrorMessage(cause), `Let this user write to ${dirname(path)}, and run this again.`, {
        cause,
      });
    }
  }
}

/** Renames those of `paths` that exist, in order. `suffixes` are those of the files that belong to each. */
export async function setAside(
  { ctx }: RunState,
  paths: readonly string[],
  suffixes: readonly string[] = [],
): Promise<void> {
  const mark = `.set-aside-${ctx.clock.now().toISOString().replace(/\W/g, '')}`;
  for (const path of paths.filter((each) => existsSync(each))) {
    let kept = path + mark;
    while (existsSync(kept)) kept += '-again';
    for (const suffix of [...suffixes, ''].filter((each) => existsSync(path + each))) {
      await rename(path + suffix, kept + suffix).catch((cause: unknown) => {
        throw new FileNotWritten(getErrorMessage(cause), `Move what is in ${path} away, and run this again.`, {
          cause,
        });
      });
    }
    ctx.report({ type: 'warning', message: `${path} was not that of the backup, and is kept as ${kept}` });
  }
}

/**
 * What `work` creates gets its owner and mode from `access`. Under `sudo`, anything else in the node's folder goes to the
 * owner of the folder around it, or the node could not start.
 */
export async function withFolderOwner(
  folder: string,
  work: () => Promise<void>,
  access: AccessByPath = new Map(),
): Promise<void> {
  const before = new Map([...access.keys()].map((path) => [path, findStats(path)?.ino]));
  // Docker, or a person with `sudo`, may have made it for the recovery.
  if (findStats(folder)?.uid === 0 && process.getuid?.() === 0 && (await readdir(folder)).length === 0)
    before.delete(folder);

  const restoreAccess = () =>
    applyAccess(
      access,
      access.keys().filter((path) => findStats(path)?.ino !== before.get(path)),
    );
  if (process.getuid?.() !== 0) return work().finally(restoreAccess);

  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- root fails only for a path that does not exist yet
  let top = await realpath(folder).catch(() => folder);
  while (!existsSync(dirname(top))) top = dirname(top);
  const ofRoot = await listRootsFiles(top);
  try {
    await work();
  } finally {
    await restoreAccess();
    for (const [id, path] of await listRootsFiles(top))
      if (!ofRoot.has(id) && !isKeptByRoot(access.get(path))) await matchOwnerOfParent(path);
  }
}

const isKeptByRoot = (stored: FileAccess | undefined): boolean => stored?.uid === 0;

/** By inode and time of birth, parents first. Follows no link. */
async function listRootsFiles(path: string, found = new Map<string, string>()): Promise<Map<string, string>> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- root fails only for a path that does not exist yet
  const stats = await lstat(path).catch(() => undefined);
  if (stats?.uid === 0) found.set(`${stats.ino} ${stats.birthtimeMs}`, path);
  if (stats?.isDirectory() === true)
    for (const name of await readdir(path)) await listRootsFiles(resolve(path, name), found);
  return found;
}
