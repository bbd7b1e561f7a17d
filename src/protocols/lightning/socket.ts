import { existsSync } from 'node:fs';
import { createConnection } from 'node:net';
import { basename, dirname, isAbsolute, join, resolve } from 'node:path';
import { dropFailure, getErrorCode } from '#core/errors.ts';
import {
  getLastOptionValue,
  LightningdConfigUnreadable,
  type LightningdOption,
  readLightningdConfig,
} from './lightningd-config.ts';
import { findLightningdProcess } from './process.ts';

/** A node's network folder, with its options if they are known. Otherwise the config files at that folder count. */
export interface NodePlace {
  readonly folder: string;
  readonly options?: readonly LightningdOption[] | undefined;
}

/** `unknown`: lightningd does not answer, but may be running. `hasProcess`: it does run, and may be starting or ending. */
export type SocketState =
  | { readonly state: 'answers' | 'stopped'; readonly path: string }
  | { readonly state: 'unknown'; readonly path: string; readonly why: string; readonly hasProcess?: boolean };

export const getDefaultSocket = ({ folder }: NodePlace): string => join(folder, 'lightning-rpc');

/** Finds the RPC socket where lightningd's `rpc-file` puts it. Connects, because the socket's file survives a crash. */
export async function findSocket({ folder, options }: NodePlace): Promise<SocketState> {
  const usual = await probeSocket(getDefaultSocket({ folder }));
  if (usual.state === 'answers') return usual;

  const running = findLightningdProcess(folder);
  const ofFiles = options ?? (await readFolderOptions(folder, []));
  const ofProcess = running?.args && (await readFolderOptions(folder, running.args));
  const named = getLastOptionValue(ofProcess ?? [], 'rpc-file') ?? getLastOptionValue(ofFiles ?? [], 'rpc-file');

  const found = named === undefined ? usual : await probeNamedSocket(folder, named);
  if (found.state !== 'stopped') return found;

  const { path } = found;
  if (running !== undefined)
    return {
      state: 'unknown',
      path,
      why: `process ${running.pid} is a lightningd`,
      hasProcess: running.args !== undefined,
    };
  if (ofFiles === undefined) return { state: 'unknown', path, why: 'its config files cannot be read' };
  return found;
}

/** The options of the node in this network folder, with its command line if it runs. Undefined if a file cannot be read. */
export const readNodeOptions = (
  folder: string,
  moreArgs: readonly string[] = [],
): Promise<readonly LightningdOption[] | undefined> =>
  readFolderOptions(folder, [...(findLightningdProcess(folder)?.args ?? []), ...moreArgs]);

/** Undefined if a file cannot be read. */
async function readFolderOptions(
  folder: string,
  args: readonly string[],
): Promise<readonly LightningdOption[] | undefined> {
  // The folder in `args` may be that of a container.
  const start = [...args, `--lightning-dir=${dirname(folder)}`, `--network=${basename(folder)}`];
  const reading = readLightningdConfig({ args: start, home: folder, cwd: folder });

  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the config is only a further place to look for the socket
  return (await reading.catch(dropFailure(LightningdConfigUnreadable)))?.options;
}

/** Where an absolute path of lightningd leads on this machine: below the node's base folder if it runs in a container. */
export function listHostPaths(folder: string, path: string): string[] {
  const [, inUsualBase] = /\/\.lightning\/(.+)/.exec(path) ?? [];
  return inUsualBase === undefined ? [path] : [join(dirname(folder), inUsualBase), path];
}

/** An absolute path may be that of a container, which has the node's base folder in another place than this machine. */
async function probeNamedSocket(folder: string, named: string): Promise<SocketState> {
  if (!isAbsolute(named)) return probeSocket(resolve(folder, named));

  const base = dirname(folder);
  const parts = named.split('/');
  const inBase = parts.map((_, at) => join(base, ...parts.slice(at))).filter(existsSync);

  const paths = new Set([...listHostPaths(folder, named), ...inBase]);
  const probed = await Promise.all([...paths].map(probeSocket));

  const isVisible = ({ path }: SocketState) => existsSync(dirname(path));
  return (
    probed.find(({ state }) => state === 'answers') ??
    probed.find(({ state }) => state === 'unknown') ??
    probed.find(isVisible) ?? { state: 'unknown', path: named, why: `the folder of its rpc-file ${named} is not here` }
  );
}

/** The errors that show that nothing listens. */
const NOBODY_LISTENS = ['ENOENT', 'ECONNREFUSED', 'ENOTDIR', 'ENOTSOCK'];

const probeSocket = (path: string): Promise<SocketState> =>
  new Promise((settle) => {
    const socket = createConnection({ path });
    socket.once('connect', () => {
      socket.destroy();
      settle({ state: 'answers', path });
    });
    socket.once('error', (error) => {
      const code = getErrorCode(error) ?? error.message;
      const isTooLong = code === 'EINVAL' && !existsSync(path);
      const isStopped = NOBODY_LISTENS.includes(code) || isTooLong;
      settle(isStopped ? { state: 'stopped', path } : { state: 'unknown', path, why: `${path} gives ${code}` });
    });
  });
