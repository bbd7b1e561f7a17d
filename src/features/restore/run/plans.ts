import { existsSync } from 'node:fs';
import { mkdtemp, mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { Readable } from 'node:stream';
import { gunzipSync, gzipSync } from 'node:zlib';
import { removeSecrets } from '#config/yaml/without-secrets.ts';
import { toCanonicalBytes } from '#core/canonical.ts';
import type { Sha256 } from '#core/names.ts';
import { openNotes } from '#core/restore/notes/notes.ts';
import { UNDONE_PLAN } from '#core/restore/notes/run.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { RunRecord } from '#core/restore/run-record.ts';
import { type StoredRestorePlan, toStoredPlan } from '#core/restore/stored-plan.ts';
import type { Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { readAllBytes } from '#io/streams/chunks.ts';
import { openEncryption } from '../../shared/config.ts';
import type { BaseContext, Context } from '../../shared/context.ts';
import { openDecryption } from '../../shared/decryption.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { openPlanVault } from '../../shared/vaults.ts';
import type { RunnablePlan } from '../contracts/recovery.ts';
import { NETWORK_PLAN_FILE } from '../plan/network/plan-folder.ts';
import { assertRunTrusted, findStoredFiles, listLastRuns, type RunEntry } from '../records/journal.ts';
import { readNodePlans, readPlanFile, type StoredPlan, writePlan } from '../shared/plan-file.ts';
import { RecoveryConflict } from '../shared/run-errors.ts';

export interface LoadedPlan {
  readonly plan: RunnablePlan;
  readonly file: string;
  /** Those of a network's nodes, or a single node's `plan` itself. */
  readonly nodePlans: readonly RestorePlan[];
  /** Of all of them, so that an edit of any is noticed. */
  readonly digest: Sha256;
  /** For an undo: the plan's own digest. */
  readonly undoes?: Sha256;
}

/** The folder of a network's plan stands for its file. */
export const resolvePlanPath = (ctx: BaseContext, path: string): string =>
  existsSync(`${ctx.resolvePath(path)}/`) ? join(path, NETWORK_PLAN_FILE) : path;

export async function loadPlan(ctx: BaseContext, path: string): Promise<LoadedPlan> {
  const file = resolvePlanPath(ctx, path);
  const plan = await readPlanFile(ctx, file);
  if ('partOf' in plan)
    throw new UsageError(`${file} is part of a network’s plan`, `Give the ${plan.partOf} that was made with it.`);
  const nodePlans = await readNodePlans(ctx, plan, file);
  return { plan, file, nodePlans, digest: sha256(serializePlans(plan, nodePlans)) };
}

/** An undo has its own digest, so that no release continues it as the recovery, and no input confirms both. */
export const toUndoDigest = (plan: Sha256): Sha256 => sha256(Buffer.from(`undo ${plan}`));

export const listStoredPlans = ({ plan, nodePlans }: Pick<LoadedPlan, 'plan' | 'nodePlans'>): object[] =>
  [...new Set([plan, ...nodePlans])].map(toStoredPlan);

const serializePlans = (plan: RunnablePlan, nodePlans: readonly RestorePlan[]): Uint8Array =>
  toCanonicalBytes(listStoredPlans({ plan, nodePlans }));

/** A failover reads no backup, so its plan names no vault. */
export const openVaultOfPlan = (ctx: Context, plan: RunnablePlan): Promise<Vault> =>
  'vault' in plan ? openPlanVault(ctx, plan) : ctx.openVault();

/** Every backup reads the restore log, so its entries stay small. */
const MAX_STORED_CHARS = 200_000;

/**
 * Packs a plan for the vault. It quotes the config's commands, so it is left out if those cannot be encrypted. On AWS,
 * whoever can start a recovery must be able to continue it without the offline key.
 */
export async function packPlan(ctx: Context, { plan, nodePlans }: LoadedPlan): Promise<RunRecord['files']> {
  const { encryption, network, aws } = ctx.config;
  // A stack shows its config to everybody who may read the vault, and masks the secrets in it.
  const mayHaveSecrets = ctx.stack === undefined && removeSecrets(ctx.configText).omitted.length > 0;
  const hasRecipients = encryption !== 'none' && encryption.recipients !== undefined;
  if (mayHaveSecrets && !hasRecipients) return undefined;
  const isEncrypted = hasRecipients && (mayHaveSecrets || aws === undefined);
  const bytes = Readable.from([gzipSync(serializePlans(plan, nodePlans))]);
  const stored = isEncrypted ? (await openEncryption(ctx)).filter({ network, content: 'plan' })(bytes) : bytes;
  const data = (await readAllBytes(stored)).toString('base64');
  return data.length > MAX_STORED_CHARS ? undefined : { isEncrypted, data };
}

/** The file of an unfinished run's plan. On another machine, writes it from the vault. */
export async function findPlanFile(
  ctx: Context,
  entry: RunEntry,
  identity: string | undefined,
  into = '.',
): Promise<string> {
  if (existsSync(entry.run.file)) return entry.run.file;
  const files = await findStoredFiles(ctx, entry);
  const createError = (how: string) =>
    new RecoveryConflict(`the plan of the unfinished recovery of ${entry.node} is not on this machine`, how);
  const copy = `copy ${entry.run.file} from ${entry.by}, and name it after \`restore run\``;
  if (files === undefined) throw createError(copy);
  const decrypt = files.isEncrypted ? await openDecryption(ctx, identity) : (each: AsyncIterable<Uint8Array>) => each;
  if (decrypt === undefined) throw createError('add --identity FILE, which opens the copy in the vault');
  const bytes = gunzipSync(await readAllBytes(decrypt(Readable.from([Buffer.from(files.data, 'base64')]))));
  if (sha256(bytes) !== (openNotes(entry.run).get(UNDONE_PLAN) ?? entry.plan)) throw createError(copy);
  return writePlans(ctx, JSON.parse(bytes.toString()), join(into, `restore-${entry.node}-`), basename(entry.run.file));
}

/** The file of the plan of a node's last recovery. The workflow leaves it only in the vault. */
export async function fetchLastPlan(ctx: Context, digest: Sha256, identity: string | undefined): Promise<string> {
  const entry = (await listLastRuns(ctx)).find(({ plan }) => plan === digest);
  if (entry === undefined)
    throw new UsageError(`no node’s last recovery has the plan ${digest}`, 'Give the plan’s file instead.');
  await assertRunTrusted(ctx, entry);
  return findPlanFile(ctx, entry, identity);
}

/** Writes a plan, and those of its nodes, into a new folder that starts with `prefix`. Resolves to the first plan's file. */
export async function writePlans(
  ctx: BaseContext,
  [plan, ...nodePlans]: readonly [StoredPlan, ...StoredRestorePlan[]],
  prefix: string,
  name: string,
): Promise<string> {
  const folder = await mkdtemp(ctx.resolvePath(prefix));
  const names = 'restores' in plan ? plan.restores.map(({ file }) => basename(file)) : [];
  for (const [at, each] of nodePlans.entries()) await writePlan(join(folder, names[at] ?? ''), each);
  const file = join(folder, name);
  await writePlan(file, plan);
  return file;
}

/** Runs `work` with a new folder for temporary files, and removes that afterwards. */
export async function withScratchFolder<T>(prefix: string, work: (folder: string) => Promise<T>): Promise<T> {
  await using folder = await mkdtempDisposable(join(tmpdir(), prefix));
  return await work(folder.path);
}
