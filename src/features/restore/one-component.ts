import { randomUUID } from 'node:crypto';
import { type FileHandle, link, lstat, mkdir, open, readdir, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { formatSuggestion } from '../../core/nearest.ts';
import { describeAbsence, findIdentitiesAbsence, isAbsence } from '../../core/sets/absent-identities.ts';
import { unpackTar } from '../../io/compression/unpack.ts';
import { getProtocol } from '../../protocols/registry.ts';
import { openArtifact } from '../../vault/artifact.ts';
import { findSet, listVaultNodes } from '../../vault/manifests.ts';
import { type VerifiedSet, type VerifySetOptions, verifySingleSet } from '../../vault/verify/verified-set.ts';
import type { BaseContext, VaultContext } from '../shared/context.ts';
import { openDecryption } from '../shared/decryption.ts';
import { FileExists, FileNotWritten } from '../shared/new-file.ts';
import { UsageError } from '../shared/usage-error.ts';
import { findingTexts, refuseUnsound } from './apply/soundness.ts';
import { newestUsable, withOwnNode } from './plan/choose-set.ts';

/** The set to read a component from, and the key that decrypts it. */
export interface ComponentSource {
  /** `node/number`, a number, a slot, or `latest`; default: the newest usable set. */
  readonly set?: string;
  readonly node?: string;
  /** An age identity file, or `kms`. */
  readonly identity?: string;
}

/** Opens a component of the named set, else of the newest usable one that has it. Warns if the set is not verified. */
export async function openComponent(ctx: VaultContext, source: ComponentSource, component: string) {
  const vault = await ctx.openVault();
  const selection = await withOwnNode(ctx, source, await listVaultNodes(vault));
  const options = { vault, publicKeys: await ctx.readTrustedKeys(), protocolNamed: getProtocol, signal: ctx.signal };
  const selected = await selectSet(ctx, selection, options);
  const set = await resolveAbsence(ctx, selected, { component, isNamed: source.set !== undefined }, options);
  const artifact = soundArtifact(set, component);
  const { set: id, status } = set.report;
  if (status !== 'proven') {
    ctx.report({ type: 'warning', message: `${id} is not verified here: ${findingTexts(set, 'unknown').join('; ')}` });
  }
  const bytes = openArtifact(vault, artifact, await openDecryption(ctx, source.identity));
  return { set, artifact, bytes };
}

/** The named set, else the newest usable one. Warns of skipped sets. */
async function selectSet(
  ctx: BaseContext,
  { set, node }: ComponentSource,
  options: VerifySetOptions,
): Promise<VerifiedSet> {
  if (set !== undefined) {
    const { value } = (await findSet(options.vault, set, node)).manifest;
    return verifySingleSet(value.node, value.seq, options);
  }
  const newest = await newestUsable(node, ctx.clock.now(), options);
  for (const { id, why } of newest.passedOver) {
    ctx.report({ type: 'warning', message: `${id} is skipped: ${why.join('; ')}` });
  }
  return verifySingleSet(newest.node, newest.seq, options);
}

/** If the newest set has no identities and the user named no set, falls back to the last set that has them. */
async function resolveAbsence(
  ctx: BaseContext,
  set: VerifiedSet,
  { component, isNamed }: { readonly component: string; readonly isNamed: boolean },
  options: VerifySetOptions,
): Promise<VerifiedSet> {
  const stored = set.proof.artifacts.find((each) => each.component === component);
  if (stored === undefined || !isAbsence(stored.artifact)) return set;
  const absence = findIdentitiesAbsence(set.manifest.value);
  const { lastIn } = absence ?? {};
  const why = `${set.report.set} has no ${component}: ${absence === undefined ? 'none' : describeAbsence(absence)}`;
  if (isNamed || lastIn === undefined) {
    throw new UsageError(why, lastIn === undefined ? 'No earlier set has them.' : `Take them from --set ${lastIn}.`);
  }
  ctx.report({ type: 'warning', message: `${why}; ${lastIn} has them` });
  const { value } = (await findSet(options.vault, lastIn)).manifest;
  return verifySingleSet(value.node, value.seq, options);
}

function soundArtifact(set: VerifiedSet, component: string) {
  const { report, proof } = set;
  refuseUnsound(set);
  const artifact = proof.artifacts.find((each) => each.component === component)?.artifact;
  if (artifact !== undefined) return artifact;
  const names = proof.artifacts.map((each) => each.component);
  throw new UsageError(`set ${report.set} has no ${component}`, formatSuggestion(component, names));
}

/**
 * Writes a file that only its owner can read. Atomic, also after a kill, and never overwrites. Rejects with `FileExists` or
 * `FileNotWritten`.
 */
export async function writeSecretly(
  path: string,
  bytes: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<void> {
  await refuseTaken(path);
  await removeUnfinished(path);
  const unfinished = `${path}.unfinished-${randomUUID()}`;
  const file = await open(unfinished, 'wx', 0o600).catch((cause: unknown) => {
    throw new FileNotWritten(`${path} cannot be written`, 'Name another file with --to.', { cause });
  });
  try {
    await fill(file, path, bytes, signal);
    await link(unfinished, path).catch((cause: NodeJS.ErrnoException) => {
      if (cause.code === 'EEXIST') throw fileExists(path, { cause });
      throw new FileNotWritten(`${path} cannot be created`, 'Name a file on another file system with --to.', {
        cause,
      });
    });
  } finally {
    await rm(unfinished, { force: true });
  }
}

/**
 * Unpacks an archive into a new folder that only its owner can read, or into an empty one. The folder appears when all of its
 * files are there. Rejects with `FileExists`, `FileNotWritten` or `NotUnpacked`.
 */
export async function unpackSecretly(
  path: string,
  archive: AsyncIterable<Uint8Array>,
  { childEnv, signal }: BaseContext,
): Promise<void> {
  await refuseFull(path);
  const unfinished = `${path}.unfinished-${randomUUID()}`;
  await mkdir(unfinished, { mode: 0o700 }).catch((cause: unknown) => {
    throw new FileNotWritten(`${path} cannot be written`, 'Name another folder with --to.', { cause });
  });
  try {
    await unpackTar(archive, unfinished, childEnv, signal);
    // Replaces an empty folder, and nothing else.
    await rename(unfinished, path).catch((cause: unknown) => {
      throw fileExists(path, { cause });
    });
  } finally {
    await rm(unfinished, { recursive: true, force: true });
  }
}

/**
 * Removes the temporary files of a killed run, which may contain unencrypted keys. If another run is writing the same
 * file now, that run fails; one of the two has to.
 */
async function removeUnfinished(path: string): Promise<void> {
  const folder = dirname(path);
  const start = `${basename(path)}.unfinished-`;
  const names = await readdir(folder).catch(() => []);
  for (const name of names) if (name.startsWith(start)) await rm(join(folder, name), { force: true, recursive: true });
}

/** Rejects with `FileExists` unless the path is free or an empty folder. */
export async function refuseFull(path: string): Promise<void> {
  if ((await exists(path)) && !(await isEmptyFolder(path))) throw fileExists(path);
}

const isEmptyFolder = (path: string): Promise<boolean> =>
  readdir(path).then(
    (names) => names.length === 0,
    () => false,
  );

/** Rejects with `FileExists`. */
export async function refuseTaken(path: string): Promise<void> {
  if (await exists(path)) throw fileExists(path);
}

/** The path is checked first, to avoid needless decryption. `open` and `link` report other problems. */
const exists = (path: string): Promise<boolean> =>
  lstat(path).then(
    () => true,
    () => false,
  );

const fileExists = (path: string, options?: ErrorOptions) =>
  new FileExists(`${path} exists; it was left as it is`, 'Name another file with --to.', options);

async function fill(
  file: FileHandle,
  path: string,
  bytes: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<void> {
  const throwNotWritten = (cause: unknown): never => {
    throw new FileNotWritten(
      `${path} cannot be written completely; nothing of it was left`,
      'Free space there, or name a file on another disk with --to.',
      { cause },
    );
  };
  try {
    for await (const chunk of bytes) {
      signal.throwIfAborted();
      await file.writeFile(chunk).catch(throwNotWritten);
    }
    await file.sync().catch(throwNotWritten);
  } finally {
    await file.close();
  }
}
