import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import { MemberId } from '#core/members/members.ts';
import { toInstant } from '#core/names.ts';
import { CountingVault } from '#test/fakes/counting-vault.ts';
import {
  listTimesUpTo,
  NETWORK,
  recordReads,
  runRetention,
  writeToyBackups,
} from '#test/support/growth/long-histories.ts';
import { updateMember } from '#vault/members/members.ts';
import { buildChainHistory, getLastSlot, keys, TIME_ZONE } from '../sites.ts';
import { chooseSize } from '../size.ts';

export const KEPT = chooseSize(100, 5);
const TIMES = Number(process.env['TIMES'] ?? 1);
export const ROLES = ['app', 'participant'];

const KINDS = {
  backups: { unit: 'backups, all kept', small: 10, large: 200, tiny: 10 },
  years: { unit: 'backups, all kept', small: 100, large: 3000, tiny: 10 },
  pruned: { unit: `backups, ${KEPT} kept`, small: 150, large: 600, tiny: 40 },
  chain: { unit: 'runs of a chain', small: 20, large: 400, tiny: 4 },
  nodes: { unit: 'nodes', small: 2, large: 20, tiny: 2 },
  /** A day and a year, with a segment each minute. */
  log: { unit: 'files of archived log', small: 1440, large: 525_600, tiny: 300 },
};
export type VaultKind = keyof typeof KINDS;

export function listSizes(kind: VaultKind): [small: number, large: number] {
  const { small, large, tiny } = KINDS[kind];
  return [chooseSize(small, tiny), chooseSize(Math.round(large * TIMES), tiny + 1)];
}

export const describeVault = (kind: VaultKind): string =>
  `${listSizes(kind)
    .map((size) => size.toLocaleString('en'))
    .join(' → ')} ${KINDS[kind].unit}`;

/** A generated vault, with all that its config must have in common with it. */
export interface GeneratedVault {
  readonly objects: ReadonlyMap<string, Uint8Array>;
  readonly privateKey: string;
  readonly timeZone: string;
  readonly databasePort: number;
  readonly nodes: readonly string[];
  /** Those of the chain, if the vault has one. */
  readonly blocks: readonly Uint8Array[];
}

const getFile = (cache: string, kind: VaultKind, size: number) => join(cache, `${kind}-${size}.vault`);

export function readCachedVault(cache: string, kind: VaultKind, size: number): GeneratedVault | undefined {
  const file = getFile(cache, kind, size);
  return existsSync(file) ? deserialize(readFileSync(file)) : undefined;
}

export const getDatabaseAddress = (port: number, node: string, role: string) => `127.0.0.1:${port}/${node}-${role}`;

export async function generateVault(
  cache: string,
  kind: VaultKind,
  size: number,
  databasePort: number,
): Promise<GeneratedVault> {
  const vault = new CountingVault();
  const nodeCount = { backups: 1, years: 1, pruned: 1, chain: 0, nodes: size, log: 1 }[kind];
  const backups = { backups: size, years: size, pruned: size, chain: 0, nodes: chooseSize(6, 2), log: 5 }[kind];
  const nodes = Array.from({ length: nodeCount }, (_, n) => `node-${n + 1}`);

  for (const node of nodes) {
    const life = { vault, keys, node };
    const getSource = (role: string) => getDatabaseAddress(databasePort, node, role);
    await writeToyBackups(life, listTimesUpTo(getLastSlot(4), backups, 4), { getSource });
    if (kind === 'pruned') await runRetention(life, vault, KEPT, new Date());
    await recordReads(life, backups, (seq) => ({ seq }));
  }
  const blocks = kind === 'chain' ? await writeChain(vault, size, cache) : [];

  const generated = {
    objects: vault.objects,
    privateKey: keys.privateKey,
    timeZone: TIME_ZONE,
    databasePort,
    nodes,
    blocks,
  };
  mkdirSync(cache, { recursive: true });
  writeFileSync(getFile(cache, kind, size), serialize(generated), { mode: 0o600 });
  return generated;
}

const RUNS_PER_MEMBER = 80;

/** Its members have registered folders in `folder`, and get no deliveries yet. */
async function writeChain(vault: CountingVault, runs: number, folder: string): Promise<readonly Uint8Array[]> {
  const { blocks } = await buildChainHistory(vault, runs);
  await recordReads({ vault, keys, node: 'chain' }, runs, (n) => ({ blocks: [n - 1, n - 1] }));

  const registry = { vault, clock: { now: () => new Date() }, network: NETWORK, by: 'the operator' };
  for (let n = 0; n < runs / RUNS_PER_MEMBER; n += 1) {
    const member = MemberId.parse(`bank-${n}`);
    await updateMember(registry, member, {
      what: 'register',
      destination: { kind: 'folder', path: resolve(folder, member) },
    });
    await updateMember(registry, member, { what: 'check', report: { at: toInstant(new Date()), faults: [] } });
  }
  return blocks;
}
