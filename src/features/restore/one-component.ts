import { randomUUID } from 'node:crypto';
import { type FileHandle, link, lstat, mkdir, open, readdir, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { CliContext, CommandResult } from '../../cli/command.ts';
import { onlyText } from '../../cli/render/restore/apply.ts';
import { formatSuggestion } from '../../core/nearest.ts';
import { describeAbsence, findIdentitiesAbsence, isAbsence } from '../../core/sets/absent-identities.ts';
import { unpackTar } from '../../io/compression/unpack.ts';
import { getProtocol, getSetLedger } from '../../protocols/registry.ts';
import { openArtifact } from '../../vault/artifact.ts';
import { findSet, listVaultNodes } from '../../vault/manifests.ts';
import { type VerifiedSet, type VerifySetOptions, verifySingleSet } from '../../vault/verify/verified-set.ts';
import { FileExists, FileNotWritten } from '../shared/new-file.ts';
import { resolveUserPath } from '../shared/paths.ts';
import { decryptionMeant, publicKeysMeant, type TrustFlags } from '../shared/trust.ts';
import { UsageError } from '../shared/usage-error.ts';
import { vaultMeant } from '../shared/vaults.ts';
import { findingTexts, refuseUnsound } from './apply/soundness.ts';
import { newestUsable, refuseMixed, withOwnNode } from './plan/choose-set.ts';
import { type FencedFlags, statementOf } from './plan/statement.ts';
import { fenceUnpacking } from './plan/unpack-fence.ts';

export interface OnlyFlags extends TrustFlags, FencedFlags {
  /** No node will ever start with it. */
  readonly lookOnly?: boolean;
  readonly only?: string;
  readonly to?: string;
  readonly set?: string;
  readonly node?: string;
  readonly identity?: string;
}

/** Writes a captured component to a file: a dump for `pg_restore`, or the identities. Restores nothing. */
export async function restoreOnly(shell: CliContext, given: OnlyFlags): Promise<CommandResult> {
  const { only, to, node, set: wanted } = given;
  refuseMixed(node, wanted);
  if (only === undefined || to === undefined) {
    throw new UsageError('restore needs --only and --to, or plan, or apply', 'See `ledgerhold restore --help`.');
  }
  const { set, artifact, bytes, options, flags } = await openComponent(shell, given, only);
  const { set: id } = set.report;
  const file = resolveUserPath(shell.cwd, to);
  const isUnpacked = artifact.content.endsWith(TAR_CONTENT) && !file.endsWith('.tar');
  if (isUnpacked && flags.lookOnly !== true) {
    await refuseFull(file);
    await fenceUnpacking(shell, { set, component: only, to: file, statement: statementOf(flags), options });
  }
  if (isUnpacked) await unpackSecretly(file, bytes, shell);
  else await writeSecretly(file, bytes, shell.signal);
  const { size } = artifact.plain;
  const nouns = { set: id, component: only, file, bytes: size, content: artifact.content, unpacked: isUnpacked };
  const text = onlyText(id, only, file, artifact, isUnpacked);
  const { protocol, facts } = set.manifest.value;
  const steps = flags.lookOnly === true ? undefined : getSetLedger(protocol).listFileSteps?.(only, facts);
  if (steps === undefined) return { exit: 0, code: 'WRITTEN', data: nouns, text };
  return { exit: 0, code: 'WRITTEN', data: { ...nouns, steps }, text: [...text.slice(0, 1), ...steps] };
}

/** The component of the named set, else of the newest usable one that has it. Warns of doubts. */
export async function openComponent(shell: CliContext, given: OnlyFlags, only: string) {
  const vault = await vaultMeant(shell, given);
  const flags = { ...(await withOwnNode(shell, given, await listVaultNodes(vault))), only };
  const publicKeys = await publicKeysMeant(shell, flags);
  const options = { vault, publicKeys, protocolNamed: getProtocol, signal: shell.signal };
  const set = await withComponent(shell, flags, await setMeant(shell, flags, options), options);
  const artifact = soundArtifact(set, only);
  const { set: id, status } = set.report;
  if (status !== 'proven') shell.warn(`${id} is not proven here: ${findingTexts(set, 'unknown').join('; ')}`);
  const bytes = openArtifact(vault, artifact, await decryptionMeant(shell, flags.identity));
  return { set, artifact, bytes, options, flags };
}

/** How the content of an artifact ends that is a tar archive. */
const TAR_CONTENT = '-tar';

/** The named set, else the newest usable one. Warns of skipped sets. */
async function setMeant(shell: CliContext, { set, node }: OnlyFlags, options: VerifySetOptions): Promise<VerifiedSet> {
  if (set !== undefined) {
    const { value } = (await findSet(options.vault, set, node)).manifest;
    return verifySingleSet(value.node, value.seq, options);
  }
  const newest = await newestUsable(node, shell.clock.now(), options);
  for (const { id, why } of newest.passedOver) shell.warn(`${id} is skipped: ${why.join('; ')}`);
  return verifySingleSet(newest.node, newest.seq, options);
}

/** If the newest set has no identities and no set was named: the last set that has them. */
async function withComponent(
  shell: CliContext,
  flags: OnlyFlags,
  set: VerifiedSet,
  options: VerifySetOptions,
): Promise<VerifiedSet> {
  const wanted = set.proof.artifacts.find(({ component }) => component === flags.only);
  if (wanted === undefined || !isAbsence(wanted.artifact)) return set;
  const absence = findIdentitiesAbsence(set.manifest.value);
  const { lastIn } = absence ?? {};
  const why = `${set.report.set} has no ${flags.only}: ${absence === undefined ? 'none' : describeAbsence(absence)}`;
  if (flags.set !== undefined || lastIn === undefined) {
    throw new UsageError(why, lastIn === undefined ? 'No earlier set has them.' : `Take them from --set ${lastIn}.`);
  }
  shell.warn(`${why}; ${lastIn} has them`);
  const { value } = (await findSet(options.vault, lastIn)).manifest;
  return verifySingleSet(value.node, value.seq, options);
}

function soundArtifact(set: VerifiedSet, only: string) {
  const { report, proof } = set;
  refuseUnsound(set);
  const artifact = proof.artifacts.find(({ component }) => component === only)?.artifact;
  if (artifact !== undefined) return artifact;
  const names = proof.artifacts.map(({ component }) => component);
  throw new UsageError(`set ${report.set} has no ${only}`, formatSuggestion(only, names));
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
async function unpackSecretly(
  path: string,
  archive: AsyncIterable<Uint8Array>,
  { env, signal }: CliContext,
): Promise<void> {
  await refuseFull(path);
  const unfinished = `${path}.unfinished-${randomUUID()}`;
  await mkdir(unfinished, { mode: 0o700 }).catch((cause: unknown) => {
    throw new FileNotWritten(`${path} cannot be written`, 'Name another folder with --to.', { cause });
  });
  try {
    await unpackTar(archive, unfinished, env, signal);
    // Replaces an empty folder, and nothing else.
    await rename(unfinished, path).catch((cause: unknown) => {
      throw fileExists(path, { cause });
    });
  } finally {
    await rm(unfinished, { recursive: true, force: true });
  }
}

/**
 * Removes what a killed run has left of this file: nobody would look for unencrypted keys there. If another run is writing the
 * file now, that one fails, as one of the two must.
 */
async function removeUnfinished(path: string): Promise<void> {
  const folder = dirname(path);
  const start = `${basename(path)}.unfinished-`;
  const names = await readdir(folder).catch(() => []);
  for (const name of names) if (name.startsWith(start)) await rm(join(folder, name), { force: true, recursive: true });
}

async function refuseFull(path: string): Promise<void> {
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

/** Checked first, to avoid needless decryption. `open` and `link` report other problems. */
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
  const refused = (cause: unknown): never => {
    throw new FileNotWritten(
      `${path} cannot be written to its end; nothing of it was left`,
      'Free space there, or name a file on another disk with --to.',
      { cause },
    );
  };
  try {
    for await (const piece of bytes) {
      signal.throwIfAborted();
      await file.writeFile(piece).catch(refused);
    }
    await file.sync().catch(refused);
  } finally {
    await file.close();
  }
}
