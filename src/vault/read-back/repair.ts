import { ignoreError } from '#core/errors.ts';
import { isInRepository } from '#core/kinds/kinds.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { type CitedObject, hashObject } from '../files/cited-objects.ts';
import { listKeptSeqs } from '../sets/kept.ts';
import { listDueChainFiles, type ReadUnit, toSetUnit, type UnitSource } from './units.ts';

/** The backups with recorded damage, and with `searches` also the newest ones that lack a file, down to an intact one. */
export async function listDamagedSets(source: UnitSource, searches: boolean): Promise<ReadUnit[]> {
  const { vault, node, evidence } = source;
  const units = new Map<string, ReadUnit>();
  for (const { vault: role, seq, file } of evidence.damage)
    if (seq !== undefined && !isInRepository(file)) units.set(`${role} ${seq}`, toSetUnit(source, seq, role));

  for (const seq of searches ? (await listKeptSeqs(vault, node)).toReversed() : []) {
    const unit = toSetUnit(source, seq, 'first');
    if (!unit.isDamaged && !(await lacksFile(vault, unit))) break;
    units.set(`first ${seq}`, unit);
  }
  return [...units.values()];
}

/** The files of a chain with recorded damage, and with `searches` also those that are missing or cut. */
export async function listDamagedChainFiles(source: UnitSource, searches: boolean): Promise<ReadUnit[]> {
  const { units } = await listDueChainFiles(source, { first: 0, second: Infinity });
  const damaged = await mapConcurrent(units, async (unit) => {
    const isDamaged = unit.isDamaged || (searches && unit.role === 'first' && (await lacksFile(source.vault, unit)));
    return isDamaged ? [unit] : [];
  });
  return damaged.flat();
}

/** Reads no data: compares the sizes of files, and the digests of documents. A cold backup cannot be repaired. */
async function lacksFile(vault: Vault, unit: ReadUnit): Promise<boolean> {
  const isPresent = async ({ key, sha256, size }: CitedObject) =>
    size === undefined ? (await hashObject(vault, key)) === sha256 : (await vault.stat(key))?.size === size;
  const search = async () => (await mapConcurrent((await unit.listFiles(vault)) ?? [], isPresent)).includes(false);
  return (await search().catch(ignoreError(ColdObject))) === true;
}
