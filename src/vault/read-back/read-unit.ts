import { ignoreError } from '#core/errors.ts';
import type { Result, VaultRole } from '#core/evidence/record.ts';
import { ColdObject, type Vault, VaultUnavailable } from '#core/vault.ts';
import { type CitedObject, hashObject } from '../files/cited-objects.ts';
import { FORMAT_KEY, getTombstoneKey } from '../layout/layout.ts';
import { readEvidence } from '../records/evidence.ts';
import { hasCopyExpired } from '../sets/stored.ts';
import { BYTES_PER_CHECKPOINT, hashLargeBackup } from './large.ts';
import { attempt, type Pass } from './pass.ts';
import { putBackFile, type RepairedVault } from './put-back.ts';
import type { ReadUnit } from './units.ts';

function getVaults({ ports }: Pass, role: VaultRole): { own: RepairedVault; other: Vault | undefined } {
  return role === 'second' && ports.second !== undefined
    ? { own: ports.second, other: ports.vault }
    : { own: ports, other: ports.second?.vault };
}

/** Compares a unit's files with their digests, repairs what it can, and adds the results to the pass. */
export async function readUnit(pass: Pass, unit: ReadUnit): Promise<void> {
  const { extent, role } = unit;
  const { vault } = getVaults(pass, role).own;
  // A backup may have turned cold since the daily listing. The next one marks it.
  const cited = await unit.listFiles(vault).catch(ignoreError(ColdObject));
  const files = cited && (await hashUnit(pass, unit, cited).catch(ignoreError(ColdObject)));
  if (files === undefined) return;
  const damaged = files.filter(({ key, sha256 }) => pass.digests.get(`${role} ${key}`) !== sha256);
  if (damaged.length === 0) {
    pass.results.push({ kind: 'read', vault: role, files: files.map(({ key }) => key), ...extent });
    pass.finished.add(unit);
    return;
  }
  // No retention changes a file, and the second vault may keep what has expired in the first.
  const hasRotted = role === 'second' && damaged.every(({ key }) => pass.digests.get(`${role} ${key}`));
  if (!hasRotted && (await isGone(pass, unit))) return;
  const left: Result[] = [];
  for (const file of damaged) {
    const text = `${file.key} ${pass.digests.get(`${role} ${file.key}`) ? 'has changed' : 'is missing'} in ${vault.url}`;
    if (await attempt(pass, role, () => repair(pass, role, file)))
      pass.repaired.push(`${text}, and was put back from the other vault`);
    else left.push({ kind: 'damaged', vault: role, file: file.key, text, ...('seq' in extent && extent) });
  }
  // A document that was put back may name more files.
  if (left.length === 0) return readUnit(pass, unit);
  pass.results.push(...left);
  pass.finished.add(unit);
}

/** Hashes a unit's files, as far as this pass can. Resolves to the files with a result, or to undefined if it is not done. */
async function hashUnit(pass: Pass, { role, seq }: ReadUnit, files: readonly CitedObject[]) {
  const { ports, progress, digests, maxBytes } = pass;
  const size = files.reduce((sum, file) => sum + (digests.has(`${role} ${file.key}`) ? 0 : (file.size ?? 0)), 0);
  if (size > 0 && pass.bytes >= maxBytes) return undefined;
  if (size > Math.min(maxBytes, BYTES_PER_CHECKPOINT)) {
    const { vault } = getVaults(pass, role).own;
    const hashFile = (file: CitedObject) => hashOnce(pass, role, file);
    const countBytes = (bytes: number) => void (pass.bytes += bytes);
    const read = { ...ports, vault, role, seq, progress, hashFile, countBytes, maxBytes: maxBytes - pass.bytes };
    const found = await hashLargeBackup(read, files);
    pass.isUnfinished = found === undefined;
    if (found === undefined) return undefined;
    for (const [key, digest] of found) digests.set(`${role} ${key}`, digest);
    // A limited pass has no time for the files after a damaged one.
    if (maxBytes < Infinity) return files.filter(({ key }) => found.has(key));
  } else if (pass.bytes + size > maxBytes) return undefined;
  for (const file of files) await hashOnce(pass, role, file);
  return files;
}

async function hashOnce(pass: Pass, role: VaultRole, { key, size = 0 }: CitedObject): Promise<string | undefined> {
  const id = `${role} ${key}`;
  if (!pass.digests.has(id)) {
    pass.digests.set(id, await hashObject(getVaults(pass, role).own.vault, key, pass.ports.signal));
    pass.bytes += size;
  }
  return pass.digests.get(id);
}

/** Whether retention has removed the backup meanwhile. Rejects if the whole vault is gone, as a disk that was unmounted. */
async function isGone(pass: Pass, { extent, role }: ReadUnit): Promise<boolean> {
  const { vault } = getVaults(pass, role).own;
  if ((await vault.stat(FORMAT_KEY)) === undefined)
    throw new VaultUnavailable(`${vault.url} has no ${FORMAT_KEY}`, 'Check that its disk is mounted.');
  if (!('seq' in extent)) return false;
  const { ports, node } = pass;
  if (role === 'first') return (await vault.stat(getTombstoneKey(node, extent.seq))) !== undefined;
  const evidence = await readEvidence(ports, node, ports.clock.now());
  return hasCopyExpired({ first: ports.vault, second: vault, evidence, trust: ports.trust }, node, extent.seq);
}

async function repair(pass: Pass, role: VaultRole, file: CitedObject): Promise<boolean> {
  const { own, other } = getVaults(pass, role);
  if ((file.size ?? 0) > pass.maxBytes) return false;
  if (other === undefined || own.isReadOnly === true || !(await putBackFile(file, other, own, pass.ports.signal)))
    return false;
  pass.digests.set(`${role} ${file.key}`, file.sha256);
  return true;
}
