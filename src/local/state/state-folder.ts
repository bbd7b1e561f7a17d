import { accessSync, constants, existsSync, realpathSync, statSync } from 'node:fs';
import { type FileHandle, lchown, mkdir, stat } from 'node:fs/promises';
import { dirname, isAbsolute, join } from 'node:path';
import { defineError, getErrorCode, getErrorMessage } from '#core/errors.ts';
import { sha256 } from '#io/crypto/digest.ts';

/** Where the shipped systemd unit keeps its state. Other processes look there too, to see what the service has stopped. */
const SERVICE_STATE_DIRECTORY = '/var/lib/ledgerhold';

export const StateFolderUnwritable = defineError(
  'StateFolderUnwritable',
  'external',
  (folder: string, cause: unknown) => [
    `the state folder ${folder} cannot be written: ${getErrorMessage(cause)}`,
    'Make it writable for this user, or set STATE_DIRECTORY to a folder that is. Until then no node is stopped for a backup, and notifications may be repeated.',
    { cause },
  ],
);

export const StateUnreadable = defineError('StateUnreadable', 'unknown', (folder: string, cause: unknown) => [
  `a note in the state folder ${folder} cannot be read: ${getErrorMessage(cause)}`,
  'Check the disk of that folder, and run this as a user who may read it. If the file is damaged, delete it.',
  { cause },
]);

/** What Ledgerhold remembers on this machine, outside the vault. */
export interface StateFolders {
  /** Where new state is written. */
  readonly current: string;
  /** Where a service, another process or an earlier release may have left state. */
  readonly others: readonly string[];
  /** A service's folder that this user may not look into. */
  readonly unreadable: string | undefined;
}

type Environment = Readonly<Record<string, string | undefined>>;

const joinIfAbsolute = (base: string | undefined, ...parts: string[]): string | undefined =>
  base !== undefined && isAbsolute(base) ? join(base, ...parts) : undefined;

/** systemd separates several folders with colons. */
const findGivenFolder = (env: Environment): string | undefined => joinIfAbsolute(env['STATE_DIRECTORY']?.split(':')[0]);

const findXdgFolder = (env: Environment): string | undefined =>
  joinIfAbsolute(env['XDG_STATE_HOME'], 'ledgerhold') ?? joinIfAbsolute(env['HOME'], '.local/state/ledgerhold');

/** For state that belongs to no config. */
export const findUserStateFolder = (env: Environment): string | undefined => findGivenFolder(env) ?? findXdgFolder(env);

/**
 * Finds the state of the configs in `configFolder`. `name` keeps apart those that must not share it. State is written below
 * `STATE_DIRECTORY`, or else to the first writable one of: the service's folder for this config and `.ledgerhold` beside it,
 * if they exist; XDG's state folder; a new `.ledgerhold`.
 */
export function findStateFolders(
  configFolder: string,
  name: string,
  env: Environment = process.env,
  serviceDirectory = SERVICE_STATE_DIRECTORY,
): StateFolders {
  const realFolder = existsSync(configFolder) ? realpathSync(configFolder) : configFolder;
  const id = `${name}-${sha256(Buffer.from(realFolder)).slice(0, 12)}`;
  const given = joinIfAbsolute(findGivenFolder(env), id);
  const xdg = joinIfAbsolute(findXdgFolder(env), id);
  const service = join(serviceDirectory, id);
  const beside = join(configFolder, '.ledgerhold');
  const existing = [service, beside].filter((folder) => existsSync(folder));
  const candidates = [...existing, ...(xdg === undefined ? [] : [xdg]), beside];
  const current = given ?? candidates.find(canWriteOrCreate) ?? xdg ?? beside;
  const others = [...new Set(candidates)].filter((folder) => folder !== current && canAccess(folder, constants.X_OK));
  const isHidden = given === undefined && existsSync(serviceDirectory) && !canAccess(serviceDirectory, constants.X_OK);
  return { current, others, unreadable: isHidden ? serviceDirectory : undefined };
}

function canAccess(path: string, mode: number): boolean {
  try {
    accessSync(path, mode);
    return statSync(path).isDirectory();
  } catch {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the failure is the answer
    return false;
  }
}

export const canWriteOrCreate = (folder: string): boolean =>
  existsSync(folder) ? canAccess(folder, constants.W_OK) : canWriteOrCreate(dirname(folder));

/** Rejects with `StateFolderUnwritable` if `write` fails with an error of the system. */
export async function writeInStateFolder<T>(folder: string, write: () => Promise<T>): Promise<T> {
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    await matchOwnerOfParent(folder);
    return await write();
  } catch (error) {
    throw getErrorCode(error) === undefined ? error : new StateFolderUnwritable(folder, error);
  }
}

/** What root writes into a service's folder must stay usable for the service. `file`: the path, if it is open. */
export async function matchOwnerOfParent(path: string, file?: FileHandle): Promise<void> {
  if (process.getuid?.() !== 0) return;
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the file then keeps its owner
  const { uid, gid } = await stat(dirname(path)).catch(() => ({ uid: 0, gid: 0 }));
  // Some file systems have no owners.
  if (uid !== 0) await (file?.chown(uid, gid) ?? lchown(path, uid, gid)).catch(() => {});
}
