import { statSync } from 'node:fs';
import { join, posix } from 'node:path';
import { getErrorCode } from '#core/errors.ts';
import type { Client } from '#protocols/ethereum/clients.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';
import { KEY_OPTIONS, listReferencedFiles } from '#protocols/ethereum/restore/referenced-files.ts';
import { locateServicePath, type ServiceMounts } from './compose-service.ts';
import type { ServiceClient } from './service-client.ts';

/** The files on this machine that a service's client reads. The files of its image do not count. */
export interface ServiceFiles {
  readonly keyFile: string | undefined;
  /** Without the lists in the data directory, which every backup stores. */
  readonly files: readonly string[];
}

export function locateServiceFiles(client: Client, found: ServiceClient, volumes: ServiceMounts): ServiceFiles {
  const { datadir, configText, argumentFiles, resolve } = found;
  const { nodeKey, unnamedFiles } = CLIENT_COMMANDS[client];

  const locate = (path: string | undefined): string | undefined => {
    const onHost = path === undefined ? undefined : locateServicePath(volumes, resolve(path));
    return onHost !== undefined && mayExist(onHost) ? onHost : undefined;
  };
  const locateInDatadir = (name: string) => locate(datadir && posix.join(datadir, name));

  const referenced = listReferencedFiles(client, found, configText);
  const key = referenced.find(({ option }) => KEY_OPTIONS.includes(option));
  const named = referenced
    .filter((each) => each !== key)
    .map(({ path, isInDatadir }) => (isInDatadir === true ? locateInDatadir(path) : locate(path)));

  // Another mount may lie over such a list.
  const hostDatadir = locate(datadir);
  const usual = unnamedFiles.map((name) => hostDatadir && join(hostDatadir, name));
  const mounted = unnamedFiles.map(locateInDatadir).filter((path) => !usual.includes(path));

  const files = [...named, ...argumentFiles.map(locate), ...mounted].filter((path) => path !== undefined);
  const hasKeyInOptions = found.values.has('nodekeyhex');
  const keyFile = key === undefined ? locateInDatadir(nodeKey) : locate(key.path);
  return { keyFile: hasKeyInOptions ? undefined : keyFile, files: [...new Set(files)] };
}

/** A file in a folder that this user may not open is not absent. */
export function mayExist(path: string): boolean {
  try {
    statSync(path);
    return true;
  } catch (error) {
    return getErrorCode(error) !== 'ENOENT' && getErrorCode(error) !== 'ENOTDIR';
  }
}
