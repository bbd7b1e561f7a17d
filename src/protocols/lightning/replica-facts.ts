import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { tryParseJson } from '#core/parsing/json.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { ignoreMissingFile } from '#io/system/file-errors.ts';
import { isPluginRunning } from './options.ts';
import type { LightningRpc } from './rpc.ts';
import { SETTINGS_FILE } from './settings.ts';

/** What a backup records about a node's database and its replica. Backups of earlier releases have only `replica`. */
export interface ReplicaFacts {
  /** The replica's pin. */
  readonly replica?: string | undefined;
  /** A digest of the replica's address, and of the node's name there. */
  readonly replicaPlace?: string | undefined;
  /** The id of the node's folder on the replica. A rollback keeps it, and a new database gets another. */
  readonly replicaCopy?: string | undefined;
  /** The URL of the vault that the replica ships to. */
  readonly shipsTo?: string | undefined;
  /** The highest version of this database that any backup has seen. No older state may be restored. */
  readonly databaseVersion?: number | undefined;
  /** The database's version at this backup, if that was lower. */
  readonly wentBackTo?: number | undefined;
  /** The node has a replica, and ran without the plugin. */
  readonly isPluginOff?: boolean | undefined;
}

export function parseReplicaFacts(facts: Manifest['facts']): ReplicaFacts {
  const readVersion = (name: string): number | undefined => {
    const text = facts[`settings.${name}`] ?? '';
    return /^\d+$/.test(text) ? Number(text) : undefined;
  };
  return {
    replica: facts['settings.replica'],
    replicaPlace: facts['settings.replicaPlace'],
    replicaCopy: facts['settings.replicaCopy'],
    shipsTo: facts['settings.shipsTo'],
    databaseVersion: readVersion('databaseVersion'),
    wentBackTo: readVersion('wentBackTo'),
    isPluginOff: facts['settings.isPluginOff'] === 'true',
  };
}

/** For the receipt of the component `settings`. */
export function toReplicaNotes(facts: ReplicaFacts): Record<string, string> {
  const known = Object.entries(facts).filter(([, value]) => value !== undefined && value !== false);
  return Object.fromEntries(known.map(([name, value]) => [name, String(value)]));
}

const NamedReplica = z.object({
  node: z.string().optional(),
  replica: z.object({ pin: z.string(), host: z.string().optional(), port: z.int().optional() }),
});

const DIGEST_LENGTH = 16;

/** Which replica the text of the plugin's settings names. Empty if it names none. */
export function identifyReplica(settingsText: string): Pick<ReplicaFacts, 'replica' | 'replicaPlace'> {
  const { data } = NamedReplica.safeParse(tryParseJson(settingsText));
  if (data === undefined) return {};

  const { pin, host, port } = data.replica;
  const place = sha256(Buffer.from(JSON.stringify([host, port, data.node])));
  return { replica: pin, replicaPlace: place.slice(0, DIGEST_LENGTH) };
}

/** Whether a backup does not lead to the replica that the node has now. */
export function isReplicaChanged(stored: ReplicaFacts, current: ReplicaFacts): boolean {
  if (current.replica === undefined) return false;
  const hasMoved = stored.replicaPlace !== undefined && stored.replicaPlace !== current.replicaPlace;
  return stored.replica !== current.replica || hasMoved;
}

/** Says why a restore from a backup with these facts could take an old state for the newest. Undefined if it could not. */
export async function describeReplicaChange(
  folder: string,
  rpc: LightningRpc,
  facts: Manifest['facts'],
): Promise<string | undefined> {
  const stored = parseReplicaFacts(facts);
  const current = identifyReplica((await readFile(join(folder, SETTINGS_FILE), 'utf8').catch(ignoreMissingFile)) ?? '');
  if (current.replica === undefined) return undefined;
  if (isReplicaChanged(stored, current)) return 'its changed replica';

  // The replica may be unreachable, and then only a backup can record that it is behind.
  const isPluginOff = !(await isPluginRunning(rpc));
  if (isPluginOff === stored.isPluginOff) return undefined;
  return isPluginOff ? 'its changes without the plugin' : 'the return of its plugin';
}
